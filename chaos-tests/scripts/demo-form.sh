#!/usr/bin/env bash
# Prints the form of the demo that this host can run, `emulated` or `simulated`. If it can run neither, or not the one
# that is asked for, it says why and fails. It takes a second, so `make demo` calls it before it compiles.
#
#   demo-form.sh [FORM]
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
PATH=$PATH:/usr/sbin:/sbin
wanted=${1:-}

refuse() { echo "demo: $*" >&2; exit 1; }
is_root() { [ "$(id -u)" -eq 0 ]; }

# Prints why QEMU's machines cannot run here. They boot Debian's kernel, which apt downloads.
against_emulated() {
    if ! is_root; then
        echo "root"
    elif ! grep -qsx ID=debian /etc/os-release || [ "$(uname -m)" != x86_64 ]; then
        echo "Debian on x86_64"
    fi
}

# Does what the lab does, in namespaces that end with this command.
try_network() {
    local flags=(--mount --net)
    is_root || flags+=(--map-root-user)
    unshare "${flags[@]}" sh -ec 'mount -t tmpfs tmpfs /run
        ip netns add lab
        ip netns exec lab ip link add name br0 type bridge
        ip netns exec lab ip link add name near type veth peer name far'
}

[[ $wanted =~ ^(|emulated|simulated)$ ]] || refuse "FORM is \`emulated\` or \`simulated\`, not \`$wanted\`"
"$here/../../deploy/build/setup.sh" simulated >&2

if ! problem=$(try_network 2>&1); then
    advice="Run \`sudo -E env \"PATH=\$PATH\" make demo\`. Ubuntu 24.04 and most containers forbid user namespaces"
    ! is_root || advice="A container needs --privileged"
    refuse "the nodes need network namespaces, and this user cannot create them ($problem). $advice"
fi

missing=$(against_emulated)
if [ -z "$missing" ]; then
    echo "${wanted:-emulated}"
elif [ "$wanted" = emulated ]; then
    refuse "virtual machines need $missing; run \`make demo\` without FORM"
else
    [ -n "$wanted" ] || echo "demo: the machines will be simulated, because virtual machines need $missing" >&2
    echo simulated
fi

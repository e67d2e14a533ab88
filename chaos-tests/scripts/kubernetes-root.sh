#!/usr/bin/env bash
# Makes the Debian 12 that the machines of kubernetes-machine.sh boot.
#
#   kubernetes-root.sh [DIR]  leaves DIR/root; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/kubernetes-root if not given
#
# Its only source of packages is a repository in /srv/packages, so apt works without a network.
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/machine-root.sh"

# Unpacking these on each machine would take most of the time of a test.
installed=(ca-certificates containerd containernetworking-plugins curl iptables runc)
# Machines really install these. The libraries that they need are there.
left_to_install=(conntrack ethtool gpg haproxy keepalived nftables socat)

need debootstrap:debootstrap dpkg-scanpackages:dpkg-dev jq:jq
begin "${1:-$cache/kubernetes-root}" "$(cat "$(dirname "${BASH_SOURCE[0]}")/machine-root.sh")"
root=$work/root

# The images of kubernetes-programs.sh have only links into /opt/lab. With this file, each container has that folder.
write_runtime_spec() {
    mkdir -p "$root/etc/lab" "$root/opt/lab"
    chroot "$root" ctr oci spec | jq 'del(.process.rlimits) |
        .mounts += [{destination: "/opt/lab", source: "/opt/lab", type: "bind", options: ["rbind", "ro"]}]' \
        >"$root/etc/lab/runtime-spec.json"
}

echo "kubernetes-root: downloading and unpacking Debian 12 with debootstrap"
bootstrap --include=systemd-sysv,dbus,iproute2,procps,kmod
make_repository "${installed[@]}" "${left_to_install[@]}"
mapfile -t libraries < <(sed -n 's/^Package: \(lib.*\)/\1/p' "$root/srv/packages/Packages")
install_stopped "${installed[@]}" "${libraries[@]}"
leave_kernel_alone
write_runtime_spec
rm -f "$root/var/lib/dbus/machine-id"

rm -rf "${dir:?}/root"
mv "$root" "$dir/root"
finish

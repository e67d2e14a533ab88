#!/usr/bin/env bash
# Makes the Debian 12 that the machines of kubernetes-machine.sh boot.
#
#   kubernetes-root.sh [DIR]  leaves DIR/root; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/kubernetes-root if not given
#
# Its only source of packages is a repository in /srv/packages, so apt works without a network.
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

# Unpacking these on each machine would take most of the time of a test.
installed=(ca-certificates containerd containernetworking-plugins curl iptables runc)
# Machines really install these. The libraries that they need are there.
left_to_install=(conntrack ethtool gpg haproxy keepalived nftables socat)

need debootstrap:debootstrap dpkg-scanpackages:dpkg-dev jq:jq
begin "${1:-$cache/kubernetes-root}"
root=$work/root

quietly() { "$@" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }; }
in_root() { quietly chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@"; }

make_repository() {
    in_root apt-get clean
    in_root apt-get install --yes --download-only "${installed[@]}" "${left_to_install[@]}"
    mkdir -p "$root/srv/packages"
    mv "$root"/var/cache/apt/archives/*.deb "$root/srv/packages"
    (cd "$root/srv/packages" && dpkg-scanpackages . >Packages 2>/dev/null)
    echo 'deb [trusted=yes] file:/srv/packages ./' >"$root/etc/apt/sources.list"
    in_root apt-get update
}

install_packages() {
    local libraries
    mapfile -t libraries < <(sed -n 's/^Package: \(lib.*\)/\1/p' "$root/srv/packages/Packages")
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod 755 "$root/usr/sbin/policy-rc.d"
    in_root apt-get install --yes "${installed[@]}" "${libraries[@]}"
    rm "$root/usr/sbin/policy-rc.d"
}

# The kernel is that of the host: its settings, modules, devices and clock are not for a machine to change.
leave_kernel_alone() {
    local unit
    for unit in systemd-{modules-load,binfmt,udevd,timesyncd,pstore,random-seed}.service \
        systemd-journald-audit.socket sys-kernel-{config,debug,tracing}.mount dev-hugepages.mount \
        getty.target console-getty.service timers.target; do
        ln -sf /dev/null "$root/etc/systemd/system/$unit"
    done
    mkdir -p "$root/etc/modprobe.d" "$root/etc/systemd/journald.conf.d"
    printf 'install %s /bin/true\n' overlay br_netfilter >"$root/etc/modprobe.d/lab.conf"
    printf '[Journal]\nReadKMsg=no\nAudit=\n' >"$root/etc/systemd/journald.conf.d/lab.conf"
}

# The images of kubernetes-programs.sh have only links into /opt/lab. With this file, each container has that folder.
write_runtime_spec() {
    mkdir -p "$root/etc/lab" "$root/opt/lab"
    chroot "$root" ctr oci spec | jq 'del(.process.rlimits) |
        .mounts += [{destination: "/opt/lab", source: "/opt/lab", type: "bind", options: ["rbind", "ro"]}]' \
        >"$root/etc/lab/runtime-spec.json"
}

echo "kubernetes-root: downloading and unpacking Debian 12 with debootstrap"
quietly debootstrap --variant=minbase --include=systemd-sysv,dbus,iproute2,procps,kmod bookworm "$root"
echo 'APT::Install-Recommends "false";' >"$root/etc/apt/apt.conf.d/lab"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/lab"
make_repository
install_packages
leave_kernel_alone
write_runtime_spec
rm -f "$root/var/lib/dbus/machine-id"

rm -rf "${dir:?}/root"
mv "$root" "$dir/root"
finish

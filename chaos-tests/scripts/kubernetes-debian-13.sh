#!/usr/bin/env bash
# Makes a Debian 13 for an emulated Kubernetes worker, which has its own kernel and so cgroup v2. Needs root.
#
#   kubernetes-debian-13.sh [DIR]  leaves DIR/{vmlinuz,initrd.img,disk.img}; DIR is
#                                  ${XDG_CACHE_HOME:-$HOME/.cache}/muster/kubernetes-debian-13 if not given
#
# Emulation is slow, so QEMU starts the kernel directly, and all packages are installed already. The first disk is
# disk.img. The machine mounts its second disk as /opt/lab, and runs /opt/lab/start.sh from it.
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir, work, root and kernel.
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
. "$scripts/../../deploy/media/assemble.sh"
. "$scripts/debian-archive.sh"

packages=(ca-certificates conntrack containerd containernetworking-plugins curl dbus iproute2 iptables kmod nftables
    openssl procps runc systemd-sysv udev)

need debootstrap:debootstrap jq:jq mke2fs:e2fsprogs
begin "${1:-$cache/kubernetes-debian-13}" "$(cat "$scripts/debian-archive.sh")"
system=$work/system

quietly() { "$@" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }; }
in_system() { quietly chroot "$system" env -u APT_CONFIG DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@"; }

install_system() {
    mkdir -p "$system/etc/dpkg/dpkg.cfg.d"
    echo force-unsafe-io >"$system/etc/dpkg/dpkg.cfg.d/lab"
    quietly debootstrap --variant=minbase trixie "$system"
    printf '#!/bin/sh\nexit 101\n' >"$system/usr/sbin/policy-rc.d"
    chmod 755 "$system/usr/sbin/policy-rc.d"
    in_system apt-get install --yes --no-install-recommends "${packages[@]}"
    in_system apt-get clean
    rm "$system/usr/sbin/policy-rc.d"
}

# The initrd only loads the driver of the disk.
add_kernel() {
    apt_of trixie
    # The shared cache has the kernel of the host's release under this name.
    cache=$work begin_initramfs linux-image-cloud-amd64
    add_modules virtio_pci virtio_blk
    cat >"$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
load_drivers
until_there /dev/vda
mkdir /system
mount -t ext4 /dev/vda /system
echo /sbin/modprobe >/proc/sys/kernel/modprobe
exec switch_root /system /sbin/init
INIT
    chmod 755 "$root/init"
    pack initrd.img
    cp "$kernel" "$work/vmlinuz"
    mkdir -p "$system"/{boot,usr/lib/modules}
    # kubeadm checks the configuration of the kernel.
    cp "$(dirname "$kernel")/config-$version" "$system/boot"
    mv "$modules" "$system/usr/lib/modules"
    in_system depmod "$version"
}

add_lab() {
    mkdir -p "$system"/{etc,opt}/lab
    # The images of kubernetes-programs.sh have only links into /opt/lab.
    chroot "$system" ctr oci spec | jq 'del(.process.rlimits) |
        .mounts += [{destination: "/opt/lab", source: "/opt/lab", type: "bind", options: ["rbind", "ro"]}]' \
        >"$system/etc/lab/runtime-spec.json"
    echo virtio_net >"$system/etc/modules-load.d/lab.conf"
    cat >"$system/etc/systemd/system/lab.service" <<'UNIT'
[Service]
Type=oneshot
ExecStart=mount -o ro /dev/vdb /opt/lab
ExecStart=sh -e /opt/lab/start.sh
StandardOutput=journal+console

[Install]
WantedBy=multi-user.target
UNIT
    in_system systemctl enable lab.service
    in_system systemctl mask getty.target timers.target ldconfig.service
    rm -f "$system/etc/hostname"
}

echo "kubernetes-debian-13: downloading and unpacking Debian 13 with debootstrap"
install_system
add_kernel
add_lab
rm -f "$dir/disk.img"
quietly mke2fs -t ext4 -O ^has_journal -d "$system" "$dir/disk.img" 4G
finish vmlinuz initrd.img

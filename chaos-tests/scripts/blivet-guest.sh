#!/usr/bin/env bash
# Makes the virtual machine in which blivet, the storage library of Anaconda, builds storage layouts. Its OS is an unpacked
# Debian 13, because blivet needs libblockdev 3.
#
#   blivet-guest.sh [DIR]  leaves vmlinuz, initrd.img and root.img; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/blivet-guest
#                          if not given
#
# The machine's first disk is root.img, and its second a tar archive. Both must be read-only, so that no install counts them.
# It unpacks the archive to /case, runs /case/run there, and switches itself off.
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, kernel, modules, root, version and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh"

packages=(cryptsetup-bin dmsetup dosfstools e2fsprogs fdisk gdisk kmod libblockdev-{crypto,dm,fs,loop,lvm}3
    libblockdev-{mdraid,mpath,nvme,part,swap}3 lvm2 mdadm mount parted python3-{blockdev,bytesize,dasbus,gi,packaging,parted,pyudev,requests}
    tar udev xfsprogs)

need mke2fs:e2fsprogs
begin "${1:-$cache/blivet-guest}" "$(cat "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh")"

make_initramfs() {
    begin_initramfs linux-image-cloud-amd64
    add_modules virtio_pci virtio_blk ext4 overlay
    install /dev/stdin "$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
modprobe -a virtio_pci virtio_blk overlay
until_there /dev/vdb
mkdir /lower /upper /new
mount -t ext4 -o ro /dev/vda /lower
mount -t tmpfs upper /upper
mkdir /upper/files /upper/work
mount -t overlay -o lowerdir=/lower,upperdir=/upper/files,workdir=/upper/work root /new
mkdir -p /new/case /new/dev /new/proc /new/sys
tar -x -C /new/case -f /dev/vdb
for folder in dev proc sys; do mount --move /$folder /new/$folder; done
exec switch_root /new /start
INIT
    pack initrd.img
    cp "$kernel" "$work/vmlinuz"
}

# As in an installer, udev has started the arrays and volume groups of the disks before any script runs.
write_start_script() {
    install /dev/stdin "$1/start" <<'START'
#!/bin/sh
export PATH=/usr/local/bin:/usr/sbin:/usr/bin PYTHONPATH=/opt/python LC_ALL=C.UTF-8
echo /usr/sbin/modprobe >/proc/sys/kernel/modprobe
mount -t tmpfs run /run
mkdir -p /run/lock
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
modprobe -a dm_mod md_mod
# The first synchronisation of an array would fill the sparse files of its disks.
echo 1 | tee /proc/sys/dev/raid/speed_limit_min >/proc/sys/dev/raid/speed_limit_max
/usr/lib/systemd/systemd-udevd --daemon
udevadm trigger --action=add --subsystem-match=block
udevadm settle
lvm vgchange --quiet --activate y
cd /case && ./run
echo "MUSTER-EXIT $?"
sync
echo o >/proc/sysrq-trigger
sleep 60
START
}

make_root() {
    local system=$work/system
    echo "blivet-guest: downloading Debian 13 with apt-get (unpacked, not installed), and blivet with pip"
    apt_of trixie
    unpack_root "$system" "${packages[@]}"
    python3 -m venv "$work/pip"
    "$work/pip/bin/pip" install --quiet --disable-pip-version-check --no-deps --no-compile --target "$system/opt/python" \
        blivet==3.14.2 pykickstart==3.78
    mkdir -p "$system/usr/lib/modules"
    cp -r "$modules" "$system/usr/lib/modules/"
    chroot "$system" /usr/sbin/depmod "$version"
    # An emulated machine would need minutes to compile them.
    chroot "$system" python3 -m compileall -qq /opt/python /usr/lib/python3 /usr/lib/python3.13
    ln -s ../proc/self/mounts "$system/etc/mtab"
    write_start_script "$system"
    mke2fs -q -t ext4 -O ^has_journal -d "$system" "$work/root.img" 700M
}

make_initramfs
make_root
finish vmlinuz initrd.img root.img

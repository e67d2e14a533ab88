#!/usr/bin/env bash
# Makes a small disk image to install in tests: a real boot loader and kernel that say whose disk it is.
#
#   small-disk-image.sh [DIR]        leaves DIR/disk.img.gz; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/disk if
#                        not given
#
# Its first partition is ext4. Booted, it writes `MUSTER-DISK` and what is in etc/hostname to the serial
# port, and switches the machine off. If it has etc/authorized_keys, it stays on, and root can log in by SSH.
# In place of cloud-init, it also takes its host name and its key from a partition CIDATA.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

begin "${1:-$cache/disk}"
begin_initramfs linux-image-cloud-amd64
add_modules virtio_pci virtio_blk virtio_net nvme ext4 vfat nls_{cp437,ascii}
. "$(dirname "$0")/../../deploy/media/netboot.sh"
unpack "$work/tools" dropbear-bin libtomcrypt1 libtommath1 libgmp10
add_programs "$work/tools/usr/sbin/dropbear"
echo root:x:0:0::/root:/bin/sh >"$root/etc/passwd"

cat >"$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
load_drivers
modprobe ext4
mkdir /mnt
mount -t ext4 -o ro LABEL=root /mnt && echo "MUSTER-DISK $(cat /mnt/etc/hostname)"
mkdir /seed
modprobe -a vfat nls_cp437 nls_ascii
if mount -t vfat -o ro LABEL=CIDATA /seed 2>/dev/null; then
    mount -t tmpfs none /mnt/etc
    sed -n 's/^hostname: "\(.*\)"$/\1/p' /seed/user-data >/mnt/etc/hostname
    grep -o 'ssh-ed25519 [^"]*' /seed/user-data >/mnt/etc/authorized_keys
fi
if [ -e /mnt/etc/authorized_keys ] && network_up; then
    hostname "$(cat /mnt/etc/hostname)"
    mkdir -p -m 700 /root/.ssh /etc/dropbear
    cp /mnt/etc/authorized_keys /root/.ssh
    /sbin/dropbear -R -E && echo MUSTER-SSH && sleep 3600
fi
poweroff -f
INIT
chmod 755 "$root/init"

pack initrd.img
mkdir -p "$work/disk"/{boot,etc}
cp "$kernel" "$work/disk/boot/vmlinuz"
cp "$work/initrd.img" "$work/disk/boot/initrd.img"
echo nobody >"$work/disk/etc/hostname"
"$(dirname "$0")/../../deploy/media/image.sh" "$work/disk" 60 "no_timer_check console=ttyS0" "$work/disk.img"
gzip -1n "$work/disk.img"
finish disk.img.gz
echo "disk: $dir has an image of $(stat -c %s "$dir/disk.img.gz") octets, compressed"

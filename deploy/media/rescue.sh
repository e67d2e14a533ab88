#!/usr/bin/env bash
# Makes a Debian 12 that runs in memory, with an SSH server and tools to repair disks. Needs root.
#
#   rescue.sh [DIR [PACKAGE…]]
#
# writes DIR/vmlinuz, DIR/initrd.img and DIR/root.squashfs. DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/rescue by
# default. Each PACKAGE is installed too; it can be firmware. With MUSTER_ARCH=arm64 the system is for such machines,
# its kernel is DIR/Image, and its packages are only unpacked (bootstrap.sh).
#
# The initrd reads muster.urls and muster.token as the installer does (installer.sh), and these kernel arguments:
#   muster.image=PATH    root.squashfs: an artifact, or /media/NAME/FILE
#   muster.script=PATH   a rendered shell script that runs when the system is up. Nobody can log in before it has set
#                        a key or a password.
# and those in network-arguments.sh.
#
# The system mounts no disk, and starts no RAID and no volume group, because all of that can write.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/assemble.sh"
. "$here/target.sh"

need mksquashfs:squashfs-tools
if [ "$debian_arch" = amd64 ]; then need debootstrap:debootstrap; else need depmod:kmod readelf:binutils; fi
packages=(
    udev kmod openssh-server
    lvm2 mdadm cryptsetup-bin smartmontools nvme-cli hdparm fdisk gdisk parted xfsprogs btrfs-progs dosfstools gddrescue
    efibootmgr pciutils dmidecode ipmitool memtester
    iproute2 iputils-ping ethtool tcpdump curl ca-certificates rsync
    procps lsof less nano vim-tiny tmux zstd xz-utils
    "${@:2}"
)
find_agent
begin "${1:-$cache/rescue}" "$agent_sum" "$debian_arch" "${packages[@]}" "${MIRROR:-}" \
    "$(cat "$here"/{target,bootstrap,netboot,network-arguments}.sh)"
. "$here/bootstrap.sh"
system=$work/system
bootstrap "$system" "${packages[@]}"

begin_target_initramfs "linux-image-$debian_arch"
. "$here/netboot.sh"
add_network
add_fetch
add_modules loop squashfs overlay bonding 8021q
cp "$here/network-arguments.sh" "$root/etc/"
[ ! -d "$system/lib/firmware" ] || cp -r "$system/lib/firmware" "$root/lib/"

cat >"$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
. /etc/fetch.sh
. /etc/network-arguments.sh

image=$(argument muster.image)
bases=$(argument muster.urls | tr , ' ')

# again REASON: restarts the machine, because the next boot may succeed.
again() {
    echo "MUSTER-FAILED $*"
    sleep 10
    reboot -f
}

connect || again "the network does not work"
anywhere "$(argument muster.script)?token=$(argument muster.token)" || again "cannot fetch the file in muster.script"
mkdir /memory /lower /system
mount -t tmpfs -o size=80% memory /memory
mkdir /memory/upper /memory/work
fetch --file /memory/root.squashfs || again "cannot fetch $image, or the machine has too little memory for it"
modprobe -a loop squashfs overlay
mount -t squashfs -o loop,ro /memory/root.squashfs /lower &&
    mount -t overlay -o lowerdir=/lower,upperdir=/memory/upper,workdir=/memory/work rescue /system ||
    again "cannot mount $image"

# The installer of root archives downloads with it.
mkdir /system/usr/lib/muster
cp /bin/muster-agent /system/usr/lib/muster/
(umask 077 && cat /tmp/answer >/system/etc/rescue/machine.sh)
arguments nameserver | sed 's/^/nameserver /' >/system/etc/resolv.conf
[ -z "$card" ] || echo "::respawn:/bin/busybox udhcpc -f -i $card -s /etc/rescue/lease" >>/system/etc/inittab
for console in tty1 $(tr ' ' '\n' </sys/class/tty/console/active | grep -v '^tty[0-9]'); do
    echo "::respawn:/sbin/agetty --noclear --local-line --keep-baud $console" >>/system/etc/inittab
done
echo /sbin/modprobe >/proc/sys/kernel/modprobe
for folder in dev sys proc; do mount -o move /$folder /system/$folder; done
exec switch_root /system /sbin/init
INIT
chmod 755 "$root/init"
pack initrd.img
cp "$kernel" "$work/$kernel_name"

# The drivers of the same kernel, without large ones that no repair needs.
mkdir -p "$system/lib/modules"
cp -r "$modules" "$system/lib/modules/"
rm -rf "$system/lib/modules/$version"/kernel/{sound,drivers/{gpu,media,iio,comedi,staging,bluetooth,net/wireless}}
if [ "$debian_arch" = amd64 ]; then chroot "$system" depmod "$version"; else depmod -b "$system" "$version"; fi
rm -rf "$system"/usr/share/{info,locale}/*

# These rules would start RAIDs and volume groups, change settings of disks, and rename the card that is in use.
for rules in 64-md-raid-assembly 69-lvm 85-hdparm 80-net-setup-link; do
    ln -s /dev/null "$system/etc/udev/rules.d/$rules.rules"
done
: >"$system/etc/resolv.conf"
echo 'This system runs in memory and has changed no disk. Begin with: lsblk -f; mdadm -As; vgchange -ay' >"$system/etc/motd"

# busybox is the init, so the services of the packages never start.
install "$root/bin/busybox" "$system/bin/busybox"
for name in init reboot poweroff; do ln -sf /bin/busybox "$system/sbin/$name"; done
cat >"$system/etc/inittab" <<'INITTAB'
::sysinit:/etc/rescue/start
::once:/bin/sh /etc/rescue/machine.sh
::ctrlaltdel:/sbin/reboot
::shutdown:/etc/rescue/stop
INITTAB
install -D /dev/stdin "$system/etc/rescue/start" <<'START'
#!/bin/sh
hostname rescue
mount -t tmpfs -o mode=755 run /run
mkdir -p /dev/pts /dev/shm /run/lock /run/sshd
mount -t devpts -o gid=tty,mode=620 devpts /dev/pts
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
ln -s fd/1 /dev/stdout
ln -s fd/2 /dev/stderr
[ ! -d /sys/firmware/efi ] || mount -t efivarfs efivarfs /sys/firmware/efi/efivars
/lib/systemd/systemd-udevd --daemon
udevadm trigger --action=add
ssh-keygen -q -N '' -C '' -t ed25519 -f /etc/ssh/ssh_host_ed25519_key
# A broken disk must not keep people out for long.
udevadm settle --timeout=60
# acpid watches only the buttons that exist when it starts.
modprobe -qa button evdev
busybox acpid
/usr/sbin/sshd
START
install -D /dev/stdin "$system/etc/acpi/PWRF/00000080" <<'BUTTON'
#!/bin/sh
exec /sbin/poweroff
BUTTON
# init ends the programs only after this script, but a file system that one of them writes to cannot be unmounted.
install /dev/stdin "$system/etc/rescue/stop" <<'STOP'
#!/bin/sh
kill -TERM -1
sleep 2
kill -KILL -1
sleep 1
umount -a -r
STOP
# It never takes the address away, so sessions last while the lease is renewed or no node answers.
install /dev/stdin "$system/etc/rescue/lease" <<'LEASE'
#!/bin/sh
[ "$1" = bound ] || [ "$1" = renew ] || exit 0
ip address replace "$ip/${mask:-24}" dev "$interface"
[ -z "$router" ] || ip route replace default via "${router%% *}"
{
    [ -z "$domain" ] || echo "search $domain"
    for server in $dns; do echo "nameserver $server"; done
    tr ' ' '\n' </proc/cmdline | sed -n 's/^nameserver=/nameserver /p'
} >/etc/resolv.conf
LEASE

mksquashfs "$system" "$work/root.squashfs" -comp zstd -Xcompression-level 6 -quiet -no-progress
finish "$kernel_name" initrd.img root.squashfs
echo "rescue: made $kernel_name ($version), initrd.img and root.squashfs ($(stat -c %s "$dir/root.squashfs") bytes) in $dir"

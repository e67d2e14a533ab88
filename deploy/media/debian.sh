#!/usr/bin/env bash
# Makes a disk image of Debian 12 to install on machines, with systemd-networkd and an SSH server. Needs root.
#
#   debian.sh [--virtual] [--cloud-init [--root]] [DIR [PACKAGE…]]
#
# writes DIR/debian.img.gz. DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/debian by default. With --virtual the image
# has the smaller kernel for virtual machines. Each PACKAGE is installed too; it can be firmware. With --cloud-init,
# cloud-init sets up the system and its network at the first start (`muster.seed=…`, see installer.sh). With --root
# too, it writes the root archive DIR/root.tar.zst instead, which has GRUB and the tools for RAID, LVM, LUKS, Clevis and XFS.
#
# The image has no password, and uses DHCP on each network card. Rendered files (`muster.files=…`, see installer.sh)
# adapt it to a machine: etc/hostname, root/.ssh/authorized_keys, and etc/systemd/network/lan.network for a fixed
# address. The system makes its SSH host key at the first start. It finds its root partition by the label `root`, so
# no other disk of the machine may have a file system with this label.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/target.sh"

[ "$debian_arch" = amd64 ] || { echo "debian: this image is only for x86_64; unset MUSTER_ARCH" >&2; exit 2; }
need debootstrap:debootstrap "${image_tools[@]}"
packages=(linux-image-amd64 systemd-sysv udev dbus iproute2 openssh-server fdisk)
[ "${1:-}" != --virtual ] || { packages[0]=linux-image-cloud-amd64; shift; }
cloud=
if [ "${1:-}" = --cloud-init ]; then
    cloud=yes
    packages+=(zstd cloud-init netplan.io sudo systemd-resolved systemd-timesyncd ca-certificates console-setup)
    shift
fi
archive=
if [ -n "$cloud" ] && [ "${1:-}" = --root ]; then
    archive=yes
    need zstd:zstd
    packages+=(mdadm lvm2 cryptsetup-initramfs xfsprogs dosfstools efibootmgr grub-pc-bin grub-efi-amd64 grub-efi-amd64-signed shim-signed)
    packages+=(clevis-initramfs clevis-tpm2)
    shift
fi
packages+=("${@:2}")
begin "${1:-$cache/debian}" "${packages[@]}" "$cloud" "${MIRROR:-}" "$(cat "$(dirname "$0")/bootstrap.sh")"
. "$(dirname "$0")/bootstrap.sh"
root=$work/root
bootstrap "$root" "${packages[@]}"

chroot "$root" systemctl enable --quiet systemd-networkd
if [ -n "$cloud" ]; then
    printf 'datasource_list: [NoCloud, None]\nssh_genkeytypes: [ed25519]\n' >"$root/etc/cloud/cloud.cfg.d/50-muster.cfg"
    echo 'en_US.UTF-8 UTF-8' >>"$root/etc/locale.gen"
    chroot "$root" locale-gen >/dev/null
    echo LANG=en_US.UTF-8 >"$root/etc/default/locale"
    ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
else
    # The default network configuration. Rendered files sort before `zz-dhcp` and take precedence.
    printf '[Match]\nType=ether\n\n[Network]\nDHCP=yes\n' >"$root/etc/systemd/network/zz-dhcp.network"
fi

# Each machine makes its own host key at the first start.
mkdir -p "$root/etc/systemd/system/ssh.service.d"
cat >"$root/etc/systemd/system/ssh.service.d/host-key.conf" <<'UNIT'
[Service]
ExecStartPre=
ExecStartPre=/bin/sh -c 'test -e /etc/ssh/ssh_host_ed25519_key || ssh-keygen -q -N "" -t ed25519 -f /etc/ssh/ssh_host_ed25519_key'
ExecStartPre=/usr/sbin/sshd -t
UNIT

if [ -n "$archive" ]; then
    mkdir -p "$root/etc/default/grub.d"
    printf '%s\n' GRUB_DISTRIBUTOR=Debian GRUB_TIMEOUT=1 GRUB_CMDLINE_LINUX_DEFAULT=console=tty0 >"$root/etc/default/grub.d/10-muster.cfg"
    # The install makes one for the machine's layout. A lower level of compression makes that faster.
    rm "$root"/boot/initrd.img-*
    echo COMPRESSLEVEL=3 >"$root/etc/initramfs-tools/conf.d/compression"
    tar --create --numeric-owner --acls --xattrs --xattrs-include='*' --zstd --file "$work/root.tar.zst" --directory "$root" .
    finish root.tar.zst
    echo "debian: made $dir/root.tar.zst ($(stat -c %s "$dir/root.tar.zst") bytes)"
    exit
fi

ln -sf "$(basename "$(echo "$root"/boot/vmlinuz-*)")" "$root/boot/vmlinuz"
ln -sf "$(basename "$(echo "$root"/boot/initrd.img-*)")" "$root/boot/initrd.img"
# GRUB boots the files that these links point to. With this setting, kernel upgrades update the links.
echo 'link_in_boot = yes' >"$root/etc/kernel-img.conf"
echo 'LABEL=root / ext4 defaults 0 1' >"$root/etc/fstab"

# The root partition is as small as the image, so it grows to the size of the disk at the first start.
cat >"$root/etc/systemd/system/grow-root.service" <<'UNIT'
[Unit]
Description=Grow the root partition to the end of its disk
ConditionPathExists=!/var/lib/grow-root
Before=cloud-final.service

[Service]
Type=oneshot
ExecStart=/bin/sh -c 'disk=/dev/$$(lsblk -n -o PKNAME /dev/disk/by-label/root) && \
    echo ,+ | sfdisk --no-reread --no-tell-kernel -N 1 $$disk && partx --update $$disk'
ExecStart=/sbin/resize2fs /dev/disk/by-label/root
ExecStart=/bin/touch /var/lib/grow-root

[Install]
WantedBy=multi-user.target
UNIT
chroot "$root" systemctl enable --quiet grow-root

size=$(du -s -m "$root" | cut -f 1)
"$(dirname "$0")/image.sh" "$root" $((size * 5 / 4 + 64)) \
    'root=LABEL=root ro console=tty0 console=ttyS0' "$work/debian.img"
gzip -1n "$work/debian.img"
finish debian.img.gz
echo "debian: made $dir/debian.img.gz ($(stat -c %s "$dir/debian.img.gz") bytes)"

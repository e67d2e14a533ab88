#!/usr/bin/env bash
# Makes a disk image that boots with BIOS and with UEFI. It has GRUB and an ext4 partition with the files of ROOT.
#
#   image.sh ROOT MEBIBYTES ARGUMENTS IMAGE
#
# ROOT is a directory with boot/vmlinuz and boot/initrd.img, or with links to them at its top. The kernel gets
# ARGUMENTS. Files keep their owners, so run this as root if ROOT is the root directory of a system. Partition 1
# has the label `root`. It can grow, because the EFI system partition (2) lies before it. The script mounts
# nothing and uses no loop device. GRUB is not signed for Secure Boot.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"

[ $# = 4 ] || { sed -n '2,10s/^# \{0,1\}//p' "$0" >&2; exit 2; }
need "${image_tools[@]}"
root=$1 size=$2 arguments=$3 image=$4
# Start and length of the partitions, in sectors of 512 bytes. FAT32 needs at least 34 MiB.
esp=2048 esp_length=$((34 * 2048))
begin=$((esp + esp_length))
length=$((size * 2048 - begin))

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir -p "$root/boot/grub"
cat >"$root/boot/grub/grub.cfg" <<GRUB
serial --unit=0 --speed=115200
terminal_output --append serial
linux /boot/vmlinuz $arguments
initrd /boot/initrd.img
boot
GRUB
for file in vmlinuz initrd.img; do
    [ -e "$root/boot/$file" ] || cp -L "$root/$file" "$root/boot/$file"
done

rm -f "$image"
truncate -s "${size}M" "$image"
# GRUB 2.06 cannot read file systems with these two features.
mke2fs -q -F -t ext4 -L root -O '^metadata_csum_seed,^orphan_file' -E "offset=$((begin * 512))" \
    -d "$root" "$image" "$((length / 2))k"

# make FORMAT FILE MODULE…: makes GRUB's core image. It loads the rest from partition 1 of its own disk.
make() {
    grub-mkimage -O "$1" -o "$work/$2" -p '(,msdos1)/boot/grub' \
        part_msdos ext2 normal linux serial terminal echo "${@:3}"
}

# BIOS loads the boot sector, which loads the core image from the sectors after it. They lie before the first partition.
make i386-pc core.img biosdisk
[ "$(stat -c %s "$work/core.img")" -lt $(((esp - 1) * 512)) ] ||
    { echo "image: GRUB's core image does not fit before the first partition" >&2; exit 1; }
dd if=/usr/lib/grub/i386-pc/boot.img of="$image" bs=440 count=1 conv=notrunc status=none
dd if="$work/core.img" of="$image" bs=512 seek=1 conv=notrunc status=none

# UEFI looks for a file with this name.
make x86_64-efi BOOTX64.EFI all_video
mkfs.fat -C -F 32 -s 1 -n EFI "$work/esp" $((esp_length / 2)) >/dev/null
mmd -i "$work/esp" ::/EFI ::/EFI/BOOT
mcopy -i "$work/esp" "$work/BOOTX64.EFI" ::/EFI/BOOT/
dd if="$work/esp" of="$image" bs=1M seek=$((esp / 2048)) conv=notrunc,sparse status=none

# The partition table. Partition 1 is active. The old fields for cylinder, head and sector have the value that
# means "too large for these fields".
octets() { local n=$1; for _ in 1 2 3 4; do printf '\\x%02x' $((n % 256)); n=$((n / 256)); done; }
partition() { printf "$1\xfe\xff\xff$2\xfe\xff\xff$(octets "$3")$(octets "$4")"; }
{ partition '\x80' '\x83' $begin $length; partition '\x00' '\xef' $esp $esp_length; } |
    dd of="$image" bs=1 seek=446 conv=notrunc status=none
printf '\x55\xaa' | dd of="$image" bs=1 seek=510 conv=notrunc status=none

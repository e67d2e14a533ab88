# Runs the checks of the image installer on a made-up image, and prints why they refuse it, or `accepted`.
#
#   sh checks.sh PATH_OF_INSTALLER_CHECKS 'NAME=VALUE…'
# shellcheck shell=dash disable=SC1090,SC2034 # The checks read the variables.
PATH=$PATH:/sbin
table=gpt image_sector_size=512 first_mebibyte=1 sector_size=512 disk_mebibytes=64 other='' allowed_duplicates='' seed=''
firmware=UEFI first_type=uefi boot_code='' first_flags='' root_flags='' root_code=''
eval "$2"
. "$1"

# An EFI system partition, and a root partition that does not start at a whole mebibyte.
root_offset=$((12 * MIB - 4096))
truncate -s 16M disk.img
cat >layout <<LAYOUT
label: $table
start=$((first_mebibyte * MIB / image_sector_size)), size=2MiB, type=$first_type $first_flags
start=$((root_offset / image_sector_size)), size=2MiB, uuid=22222222-2222-4222-8222-222222222222 $root_flags
LAYOUT
{
    printf 'I\nlayout\nw\n' | fdisk --sector-size "$image_sector_size" disk.img &&
        mkfs.fat -n EFI -i 1234ABCD --offset $((first_mebibyte * 2048)) disk.img 2048 &&
        mke2fs -qF -L 'cloud root' -U 11111111-1111-4111-8111-111111111111 -E offset=$root_offset disk.img 2M
} >&2 || exit 1
[ "$boot_code" != parted ] || boot_code='\0372\0270\0\020\0216\0320\0274\0\0260\0270\0\0\0216\0330\0216\0300'
printf %b "$boot_code" | dd of=disk.img conv=notrunc status=none
printf %s "$root_code" | dd of=disk.img seek=$((root_offset / 512)) conv=notrunc status=none

# These stand in for the installer and the machine.
image='disk.img?sha256=0' disk=/dev/sda there=/dev/sda sectors=$((disk_mebibytes * 2048)) labels=CIDATA
unpacked_image() { cat disk.img; }
seed_start() { echo $(($1 - 35 * 2048)); }
fail() { echo "$*" && exit 0; }
again() { echo "$*" >&2 && exit 1; }
other_identifiers() { printf 'DEVNAME=/dev/sdb1\n%s\n' "$other" | identifiers; }
disk_of() { echo sdb; }
disks() { echo /dev/sdb; }

check_image
echo accepted

# Part of the initrd of installer.sh: checks that $image suits $firmware, $disk and the other disks, before anything is written.
#
# An image may be larger than the memory, and is compressed. So the image is streamed only as far as needed, and its
# partition table and superblocks are kept in a sparse file, which partx and blkid can read.
# shellcheck shell=dash disable=SC2034,SC2154 # Shares variables with the init of installer.sh.

MIB=1048576
# The superblock of a file system is within this many bytes of its start.
SUPERBLOCK_BYTES=524288
# Each partition costs up to 2 MiB of memory.
PARTITIONS_MAX=64
# How many duplicates a report names.
DUPLICATES_MAX=8
MBR_CODE_BYTES=440
# How the boot code begins that parted writes into each new MBR. It only starts the active partition.
PARTED_CODE=fab800108ed0bc00b0b800008ed88ec0
# Partition types in an MBR and in a GPT. Most UEFI firmware also boots from a FAT partition that is no ESP.
ESP_TYPES='0xef|c12a7328-f81f-11d2-ba4b-00a0c93ec93b'
FAT_TYPES='0x[146bce]|ebd0a0a2-b9e5-4433-87c0-68b6b72699c7'

# keep_mebibytes NUMBER…: copies these mebibytes of stdin, in ascending order, to the same places in the sample.
keep_mebibytes() {
    local number position=0
    for number; do
        dd of=/dev/null bs=1M count=$((number - position)) iflag=fullblock status=none
        dd of=mebibyte bs=1M count=1 iflag=fullblock status=none
        dd if=mebibyte of=sample.img bs=1M seek="$number" conv=notrunc status=none
        [ "$(stat -c %s mebibyte)" = $MIB ] || return 1
        position=$((number + 1))
    done
}

# sample OFFSET…: adds the superblocks at these offsets of the image to the sample, unless it has them already.
sample() {
    local offset missing last
    missing=$(for offset; do seq $((offset / MIB)) $(((offset + SUPERBLOCK_BYTES) / MIB)); done | sort -nu |
        awk -v known=" $sampled " '!index(known, " " $0 " ") { printf "%s ", $0 }')
    [ -n "$missing" ] || return 0
    last=${missing% } && last=${last##* }
    # The transfer is cut off on purpose. It has worked if it brought all that is missing, or the whole image.
    rm -f enough
    # shellcheck disable=SC2086 # A list of numbers.
    { { unpacked_image "$last" && touch enough; } | { keep_mebibytes $missing && touch enough; }; } 2>&1 |
        grep -e ^MUSTER-RETRY -e ^MUSTER-REFUSED
    [ -e enough ] || again "cannot fetch the whole image or cannot unpack it"
    sampled="$sampled $missing"
}

# image_partitions SECTOR_SIZE: prints the offset and the length in bytes, and the UUID, of each partition.
image_partitions() {
    local start length uuid
    # partx always counts in units of 512 bytes.
    partx --sector-size "$1" --noheadings --raw --output START,SECTORS,UUID sample.img 2>/dev/null |
        sort -n | head -n $PARTITIONS_MAX |
        while read -r start length uuid; do echo $((start * 512)) $((length * 512)) "$uuid"; done
}

has_gpt_at() { [ "$(dd if=sample.img bs=8 skip=$(($1 / 8)) count=1 status=none | tr -d '\000')" = 'EFI PART' ]; }

has_file_system_at() {
    sample "$1"
    [ -n "$(blkid -p -O "$1" -s TYPE -o value sample.img)" ]
}

# An MBR does not record its sector size. It shows only in where the first file system is.
has_4kn_mbr() {
    local offsets first
    offsets=$(image_partitions 512 | cut -d ' ' -f 1)
    first=$(echo "$offsets" | head -n 1)
    [ -n "$first" ] && ! has_file_system_at "$first" &&
        ! echo "$offsets" | grep -qx $((first * 8)) && has_file_system_at $((first * 8))
}

# A partition table counts in sectors, so on a disk with another sector size it points to the wrong places.
check_sector_size() {
    local needed=512
    # The header of a GPT is in the second sector.
    if has_gpt_at "$sector_size"; then
        needed=$sector_size
    elif ! has_gpt_at 512 && { has_gpt_at 4096 || has_4kn_mbr; }; then
        needed=4096
    fi
    [ "$needed" = "$sector_size" ] ||
        fail "the image is for disks with $needed-byte sectors, but $disk has $sector_size-byte sectors." \
            "Nothing was erased. Use an image for $sector_size-byte sectors, or choose another disk."
}

# partitions_of_type PATTERN: prints the numbers of the image's partitions whose type matches.
partitions_of_type() {
    partx --sector-size "$sector_size" --noheadings --raw --output NR,TYPE sample.img 2>/dev/null | sed -nE "s/ ($1)$//p"
}

esp_number() { partitions_of_type "$ESP_TYPES" | sed -n 1p; }

# boot_code OFFSET: prints the boot code of the sector at this offset, without its zeros.
boot_code() { dd if=sample.img bs=512 skip=$(($1 / 512)) count=1 status=none | head -c $MBR_CODE_BYTES | tr -d '\000'; }

has_bios_loader() {
    local start
    [ "$(boot_code 0 | wc -c)" -gt 0 ] || return 1
    [ "$(od -An -v -tx1 -N 16 sample.img | tr -d ' \n')" = $PARTED_CODE ] || return 0
    start=$(partx --sector-size "$sector_size" --noheadings --raw --output START,FLAGS sample.img | sed -n 's/ 0x80$//p' | sed -n 1p)
    [ -n "$start" ] || return 1
    sample $((start * 512))
    # mkfs.fat writes boot code that only prints this message.
    [ "$(boot_code $((start * 512)) | wc -c)" -gt 0 ] && ! boot_code $((start * 512)) | grep -aq 'not a bootable disk'
}

# An image with neither kind of loader is accepted: its kernel may come from the network.
check_firmware() {
    local needed=
    case $firmware in
        BIOS) has_bios_loader || [ -z "$(esp_number)" ] || needed=UEFI ;;
        UEFI) ! has_bios_loader || [ -n "$(partitions_of_type "$ESP_TYPES|$FAT_TYPES")" ] || needed=BIOS ;;
    esac
    [ -z "$needed" ] ||
        fail "the image boots only by $needed, but this machine has started by $firmware. Nothing was erased." \
            "Set its boot mode to $needed, or use another image. If it boots disks in both modes, add" \
            "muster.firmware=any to the param install-kernel-args."
}

check_room() {
    local offset length end=0
    while read -r offset length _; do
        end=$((offset + length > end ? offset + length : end))
    done <partitions
    [ $end -le $((sectors * 512)) ] || fail "the image is larger than the disk $there; choose a larger one"
    [ -z "$seed" ] || [ $end -le $(($(seed_start "$sectors") * 512)) ] ||
        fail "the partition for cloud-init needs 36 MiB after the image; choose a larger disk than $there"
}

# identifiers: turns the output of `blkid -o export` into lines `KIND VALUE DEVICE`. Spaces in a value become `_`.
identifiers() {
    sed 's/\\ /_/g; s/^LABEL_FATBOOT=/LABEL=/; s/^LABEL=/label=/; s/=/ /' |
        awk '$1 == "DEVNAME" { device = $2 } $1 ~ /^(label|UUID|PARTUUID)$/ && NF == 2 { print $1, $2, device }'
}

# disk_of DEVICE: prints the name of the disk that is or has this device.
disk_of() {
    local path
    path=$(readlink -f "/sys/class/block/${1#/dev/}")
    [ ! -e "$path/partition" ] || path=${path%/*}
    echo "${path##*/}"
}

# disk_identity NAME: prints what all paths to a SCSI disk have in common, or else the name.
disk_identity() {
    local device="/sys/block/$1/device"
    grep -s '^naa\.' "$device/wwid" && od -An -tx1 "$device/vpd_pg80" 2>/dev/null || echo "$1"
}

# Prints the identifiers that will still be there after $disk is overwritten.
other_identifiers() {
    local kind value device target
    target=$(disk_identity "${disk#/dev/}")
    blkid -c /dev/null -o export | identifiers | sort -u | while read -r kind value device; do
        [ "$(disk_identity "$(disk_of "$device")")" = "$target" ] || echo "$kind $value $device"
    done
}

image_identifiers() {
    local offset length uuid
    while read -r offset length uuid; do
        blkid -p -O "$offset" -S "$length" -o export sample.img
        echo "PARTUUID=$uuid"
    done <partitions | identifiers
}

# duplicates: prints the lines of the file `others` whose kind and value are also in stdin.
duplicates() {
    awk 'FILENAME != "others" { wanted[$1, $2]; next } ($1, $2) in wanted' - others
}

# refuse_duplicates LINES ADVICE…: fails the install if there are any.
refuse_duplicates() {
    [ -n "$1" ] || return 0
    local list
    list=$(echo "$1" | sort -k 3 | head -n $DUPLICATES_MAX | while read -r kind value device; do
        echo "$device has the $kind $value, on the disk $(wanted=/dev/$(disk_of "$device") && disks)"
    done)
    shift
    fail "the OS on $disk could use the file systems of another disk instead of its own. Nothing was erased." \
        "Install on that disk, remove it, or erase it with 'wipefs --all DISK' in the bootenv rescue." "$*
$list"
}

# An OS finds its file systems by label or UUID, and takes whichever disk has them.
check_duplicates() {
    local label found values
    other_identifiers >others
    [ -s others ] || return 0
    found=$(for label in $labels; do echo "label $label"; done | duplicates)
    refuse_duplicates "$found" "To keep its data, change the label instead."

    echo "MUSTER-CHECK comparing the labels and UUIDs of the image with those of the other disks"
    # shellcheck disable=SC2046 # A list of numbers.
    sample $(cut -d ' ' -f 1 partitions)
    # Many unrelated disks have a partition with the label EFI. Firmware finds it by its type.
    found=$(image_identifiers | duplicates |
        ALLOWED=",EFI,$allowed_duplicates," awk '!index(ENVIRON["ALLOWED"], "," $2 ",")')
    values=$(echo "$found" | cut -d ' ' -f 2 | sort -u | paste -s -d ,)
    refuse_duplicates "$found" "If the image mounts nothing by these names, add" \
        "muster.allow-duplicates=${allowed_duplicates:+$allowed_duplicates,}$values to the param install-kernel-args."
}

# check_image: its files go to the current directory.
check_image() {
    local PATH="$PATH:/sbin"
    # partx ignores partitions beyond the end of the file.
    truncate -s $((1 << 43)) sample.img
    sampled=
    # The first partition usually starts at 1 MiB, so this saves a transfer.
    sample 0 $MIB
    check_sector_size
    image_partitions "$sector_size" >partitions
    check_firmware
    check_room
    check_duplicates
}

# The steps that build a group of disks. Each works on $device, and leaves there what it has built.
muster_make_table() {
    printf '%s\n' "$@" >"$records/table"
    for disk in $members; do
        # sfdisk would move what is not given in sectors to multiples of the optimal I/O size.
        sectors=$((1048576 / $(cat "/sys/block/${disk#/dev/}/queue/logical_block_size"))) start=1
        {
            printf 'label: gpt\nfirst-lba: %s\n' $sectors
            for pair; do
                printf 'start=%s, size=%s, type=%s, name=%s\n' $((start * sectors)) $((${pair%:*} * sectors)) "${pair#*:}" "$partition_name"
                start=$((start + ${pair%:*}))
            done
        } | sfdisk --quiet --wipe always --wipe-partitions always "$disk" || return
    done
    udevadm settle
}
# muster_make_raid NAME LEVEL METADATA
muster_make_raid() {
    # shellcheck disable=SC2086 # $device is a list.
    mdadm --create "/dev/md/$1" --quiet --run --homehost=any --level="$2" --metadata="$3" \
        --raid-devices="$(echo "$device" | wc -w)" $device && udevadm settle || return
    device=/dev/md/$1
    # The array is synchronised once the OS runs. Until then, that would slow the install down.
    echo 1000 2>/dev/null >"/sys/block/$(basename "$(readlink -f "$device")")/md/sync_speed_max" || true
    wipefs --quiet --all "$device" && muster_record_raid "$1"
}
# shellcheck disable=SC2154 # An installer names the key file only if there is a passphrase.
muster_make_luks() {
    cryptsetup luksFormat --batch-mode --type luks2 --key-file "$muster_key_file" "$device" &&
        cryptsetup open --key-file "$muster_key_file" "$device" "$1" && muster_record_luks "$1"
}
# muster_make_volume_group NAME
muster_make_volume_group() {
    volume_group=$(wanted_name=$1 muster_volume_group)
    echo "rd.lvm.vg=$volume_group" >>"$records/arguments"
    lvm vgcreate --quiet --yes --physicalextentsize 4m "$volume_group" "$device"
}
# muster_make_volume NAME MIB
muster_make_volume() {
    device=/dev/$volume_group/$1
    lvm lvcreate --quiet --yes --wipesignatures y --name "$1" --size "${2}m" "$volume_group"
}
# muster_make_file_system TYPE MOUNT OPTIONS. It leaves out the features of ext4 that older OSes lack.
muster_make_file_system() {
    features='^metadata_csum_seed'
    case ,$3, in *,prjquota,*) features=$features,quota,project ;; esac
    # shellcheck disable=SC2086 # $muster_xfs_options is a list.
    case $1 in
        ext4) mkfs.ext4 -qF -O "$features" "$device" ;;
        xfs) mkfs.xfs -qf ${muster_xfs_options:-} "$device" ;;
        vfat) mkfs.fat -F 32 -s 1 "$device" ;;
        swap) mkswap --force "$device" ;;
    esac && muster_record_file_system "$@"
}

# These note what the OS needs to find a device, in the folder $records.
muster_record_raid() {
    uuid=$(mdadm --detail --export "$device" | sed -n 's/^MD_UUID=//p') && [ -n "$uuid" ] || return
    echo "ARRAY /dev/md/$1 UUID=$uuid" >>"$records/mdadm.conf"
    echo "rd.md.uuid=$uuid" >>"$records/arguments"
}
muster_record_luks() {
    uuid=$(cryptsetup luksUUID "$device") || return
    echo "$1 UUID=$uuid none luks" >>"$records/crypttab"
    echo "rd.luks.uuid=$uuid" >>"$records/arguments"
    device=/dev/mapper/$1
}
muster_record_file_system() {
    uuid=$(blkid -p -s UUID -o value "$device") && [ -n "$uuid" ] || return
    case $1:$2 in ext4:/) pass=1 ;; ext4:* | vfat:*) pass=2 ;; *) pass=0 ;; esac
    echo "UUID=$uuid $2 $1 $3 0 $pass" >>"$records/fstab"
    echo "$2 $device $1" >>"$records/mounts"
}

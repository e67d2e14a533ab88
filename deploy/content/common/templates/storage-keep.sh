# The steps that recognise a kept group of disks. They are those of storage-make.sh, but write nothing.
muster_open_table() {
    for disk in $members; do
        count=$(muster_partition_names "$disk" | wc -l)
        # Other programs put one volume on the whole disk.
        [ "$count" = $# ] || [ "$count:$#" = 0:1 ] || return
    done
}
muster_open_raid() {
    # shellcheck disable=SC2086 # $device is a list.
    mdadm --assemble "/dev/md/$1" --quiet --readonly $device && udevadm settle || return
    device=/dev/md/$1
    mdadm --detail --export "$device" | grep -qx "MD_LEVEL=$2" && muster_record_raid "$1"
}
muster_open_luks() { cryptsetup open --readonly --key-file "$muster_key_file" "$device" "$1" && muster_record_luks "$1"; }
muster_open_volume_group() {
    volume_group=$(lvm pvs --noheadings -o vg_name "$device" | tr -d ' ') && [ -n "$volume_group" ] &&
        lvm vgchange --quiet --activate y "$volume_group"
}
muster_open_volume() { device=/dev/$volume_group/$1; }
muster_open_file_system() {
    [ "$(blkid -p -s TYPE -o value "$device")" = "$1" ] && muster_try_mount "$@" && muster_record_file_system "$@"
}

# muster_try_mount TYPE MOUNT OPTIONS: whether the kernel can mount $device. Even a read-only mount replays the journal and
# deletes orphans, unless the device is read-only too.
muster_try_mount() (
    options=ro,norecovery
    case $1:,$3, in
        swap:*) exit 0 ;;
        xfs:*) options=$options,nouuid ;;
        ext4:*,prjquota,*) options=$options,prjquota ;;
    esac
    was_read_only=$(blockdev --getro "$device") && blockdev --setro "$device" && mkdir -p "$records/trial" || exit 1
    status=0
    mount -t "$1" -o $options "$device" "$records/trial" && umount "$records/trial" || status=1
    [ "$was_read_only" = 1 ] || blockdev --setrw "$device"
    exit $status
)

# muster_are_blank DISK…: whether both ends of each can be read, and have only zeros. A disk that an earlier attempt has
# left half formatted counts too, because it has never been mounted.
muster_are_blank() (
    for disk; do
        [ "$(muster_partition_names "$disk" | sort -u)" != muster-new ] || continue
        for sector in 0 $(($(cat "/sys/block/${disk#/dev/}/size") - 8192)); do
            dd "if=$disk" "of=$records/end" bs=512 "skip=$sector" count=8192 2>/dev/null &&
                [ "$(wc -c <"$records/end")" = 4194304 ] && [ "$(tr -d '\000' <"$records/end" | wc -c)" = 0 ] || exit 1
        done
    done
)

# muster_check_kept: recognises each kept group, or adds it to $blank_groups.
muster_check_kept() {
    records=$muster_storage/kept step=muster_open
    for kept in {{ storage_plan.kept_groups | join(sep=" ") }}; do
        eval "members=\$members$kept"
        # shellcheck disable=SC2086 # $members is a list.
        if muster_are_blank $members; then
            blank_groups="$blank_groups $kept"
        elif ! "muster_group$kept" >&2; then
            muster_storage_fault "Group $kept of the storage layout keeps $members, which is not blank, and cannot be mounted or has other volumes or another passphrase. Describe it as it is, leave it out, or erase it with the task erase"
            return
        fi
    done
}

# muster_make_kept: formats the kept groups that are blank. Their partitions get their name last.
muster_make_kept() {
    records=$muster_storage/kept step=muster_make partition_name=muster-new
    cp $records/mounts $records/recognised
    for kept in $blank_groups; do
        "muster_group$kept" || return
        for disk in $members; do
            for number in $(seq "$(wc -l <"$records/table")"); do
                sfdisk --quiet --no-tell-kernel --part-label "$disk" "$number" muster-keep || return
            done
        done
    done
}

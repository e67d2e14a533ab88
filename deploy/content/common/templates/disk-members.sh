# Some block devices look like disks, but are members of a firmware RAID or paths to a multipath disk.

# Muster's image installer has no udev. The full path avoids the blkid of busybox, which does not know these formats.
muster_is_firmware_raid() {
    { muster_udev "$1" ID_FS_TYPE || true; /sbin/blkid -p -o value -s TYPE "/dev/$1" || true; } 2>/dev/null |
        grep -v '^linux_raid_member$' | grep -q '_raid_member$'
}
muster_is_held_by_multipath() {
    [ "$(muster_udev "$1" ID_FS_TYPE)" = mpath_member ] || grep -q '^mpath-' "/sys/block/$1"/holders/*/dm/uuid
} 2>/dev/null
# muster_identity NAME: prints what all paths to a disk share. Distinct disks can have the same serial, or the same WWN.
muster_identity() (
    wwn=$(muster_wwns "$1" | sed -n 1p)
    if [ -n "$wwn" ] || muster_is_held_by_multipath "$1"; then
        echo "$wwn $(muster_serials "$1" | sed -n 1p)"
    else
        echo "$1"
    fi
)
# Prints the name of each device that is one of several paths to a disk.
muster_multipath_paths() (
    identities=$(for disk in $(muster_all_disks); do echo "<$(muster_identity "$disk")>"; done)
    for disk in $(muster_all_disks); do
        [ "$(echo "$identities" | grep -cF "<$(muster_identity "$disk")>")" -lt 2 ] || echo "$disk"
    done
)
# muster_why_unusable NAME [NAME]: prints why the OS cannot be installed on these disks, or nothing.
muster_why_unusable() (
    for disk; do
        if muster_is_firmware_raid "$disk"; then
            echo "/dev/$disk is a member of a firmware RAID, which an install on it would destroy"
            exit
        elif muster_is_held_by_multipath "$disk" && muster_multipath_paths | muster_has_line "$disk"; then
            echo "/dev/$disk is only one path to a multipath disk"
            exit
        fi
    done
    if [ $# = 2 ] && [ "$(muster_identity "$1")" = "$(muster_identity "$2")" ]; then
        echo "/dev/$1 and /dev/$2 are paths to the same multipath disk"
    fi
)
# muster_partition_names DISK: prints a line for each partition, with its name in the GPT.
muster_partition_names() (
    for part in "/sys/block/${1#/dev/}/${1#/dev/}"*; do
        [ ! -e "$part/partition" ] || echo "$(sed -n 's/^PARTNAME=//p' "$part/uevent")"
    done
)
# muster_is_given_up NAME: whether the request for this install has given up the disk.
muster_is_given_up() {
{%- for serial in machine.given_up_disks | default(value=[]) %}
    if muster_serials "$1" | muster_has_line {{ serial | shell }}; then return 0; fi
{%- endfor %}
    return {% if machine.gives_up_all_disks | default(value=false) %}0{% else %}1{% endif %}
}
# muster_why_kept DISK…: prints which of these disks a storage layout has kept, or nothing. A mistake in a selector or a
# profile must not erase it.
muster_why_kept() (
    for disk; do
        muster_partition_names "$disk" | muster_has_line muster-keep || continue
        if muster_is_given_up "${disk#/dev/}"; then continue; fi
        echo "The install would erase /dev/${disk#/dev/}, which has a kept volume. Choose another disk, or erase this one with the task erase"
        exit
    done
)
# Lists all disks, and marks the members and paths.
muster_list_marked_disks() (
    paths=$(muster_multipath_paths)
    muster_list_disks | while read -r device facts; do
        if muster_is_firmware_raid "${device#/dev/}"; then
            facts="$facts (firmware RAID member)"
        elif echo "$paths" | muster_has_line "${device#/dev/}"; then
            facts="$facts (multipath)"
        fi
        printf '%s %s\n' "$device" "$facts"
    done
)

# release NAME: stops the volumes and arrays that are built on a device, from the top down.
release() (
    for holder in /sys/class/block/$1/holders/* /sys/class/block/$1/$1*/holders/*; do
        [ -e "$holder" ] || continue
        release "${holder##*/}"
        if [ -e "$holder/dm/name" ]; then dmsetup remove --retry "$(cat "$holder/dm/name")"; else mdadm --stop "/dev/${holder##*/}"; fi
    done
)
{% include "common/array-data.sh" -%}
# forget_array_data DEVICE: a new array in the place of an old one would have its volume group again. This writes only to
# one member, because the others may be on disks that stay.
forget_array_data() (
    offset=$(muster_array_data "$1") || exit 0
    dd if=/dev/zero "of=$1" bs=512 "seek=$offset" count=2048 conv=fsync 2>/dev/null
)
# forget NAME: an installer refuses a disk that shares a volume group or an array with a disk that it must not touch.
# Any other disk stays as it is until the installer has checked the answers.
forget() (
    parts=$(for part in /sys/class/block/$1/$1*; do [ ! -e "$part/partition" ] || echo "/dev/${part##*/}"; done)
    { ls -d /sys/class/block/$1/holders/* /sys/class/block/$1/$1*/holders/*; blkid -o value -s TYPE "/dev/$1" $parts; } 2>/dev/null |
        grep -q '/holders/\|LVM2_member\|raid_member' || exit 0
    release "$1" || true
    for part in $parts "/dev/$1"; do forget_array_data "$part" || true; done
    for part in $parts; do wipefs --all --force "$part" || true; done
    wipefs --all --force "/dev/$1" && blockdev --rereadpt "/dev/$1" || true
    udevadm settle || true
)

# release NAME: stops the volumes and arrays that are built on a device, from the top down.
release() (
    for holder in /sys/class/block/$1/holders/* /sys/class/block/$1/$1*/holders/*; do
        [ -e "$holder" ] || continue
        release "${holder##*/}"
        if [ -e "$holder/dm/name" ]; then dmsetup remove --retry "$(cat "$holder/dm/name")"; else mdadm --stop "/dev/${holder##*/}"; fi
    done
)
# forget NAME: Anaconda refuses a disk that shares a volume group or an array with a disk that it must not touch.
forget() (
    release "$1" || true
    for part in /sys/class/block/$1/$1*; do
        [ ! -e "$part/partition" ] || wipefs --all --force "/dev/${part##*/}" || true
    done
    wipefs --all --force "/dev/$1" && blockdev --rereadpt "/dev/$1" || true
    udevadm settle || true
)

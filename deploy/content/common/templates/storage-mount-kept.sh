# muster_mount_kept ROOT: has the system at ROOT mount the kept volumes when it boots.
muster_mount_kept() (
    while read -r mount _; do
        [ "$mount" = none ] || mkdir -p "$1$mount" || exit
    done </run/muster-storage/kept/mounts
    cat /run/muster-storage/kept/fstab >>"$1/etc/fstab"
)

# muster_replace_boot_entries LABEL LOADER PARTITION_NUMBER DISK…: replaces the UEFI entries of an earlier install. Some
# firmware boots no disk without an entry.
muster_replace_boot_entries() (
    label=$1 loader=$2 number=$3
    shift 3
    [ -d /sys/firmware/efi ] || exit 0
    for entry in $(efibootmgr | cut -f 1 | sed -n "s/^Boot\([0-9A-F]\{4\}\)[* ] $label\$/\1/p"); do
        efibootmgr --quiet --delete-bootnum --bootnum "$entry"
    done
    for disk; do
        efibootmgr --quiet --create --disk "$disk" --part "$number" --label "$label" --loader "$loader" || exit
    done
)

# The names of all whole disks that can be written. Loop, RAM, RAID and mapper devices have no `device`.
muster_all_disks() (
    cd /sys/block || exit 0
    for disk in *; do
        case $disk in sr* | fd* | pmem* | nbd* | mtd* | mmcblk*boot* | mmcblk*rpmb | nvme*c*n*) continue ;; esac
        if [ -e "$disk/device" ] && [ "$(cat "$disk/ro")" = 0 ] && [ "$(cat "$disk/size")" != 0 ]; then echo "$disk"; fi
    done
)
muster_is_removable() {
    [ "$(cat "/sys/block/$1/removable")" = 1 ] || readlink -f "/sys/block/$1" | grep -q '/usb[0-9]'
}
muster_megabytes() { echo $(($(cat "/sys/block/$1/size") * 512 / 1000000)); }
muster_udev() { sed -n "s/^E:$2=//p" "/run/udev/data/b$(cat "/sys/block/$1/dev")"; }
muster_lines() { printf '%s\n' "$@" | sed 's/^ *//; s/ *$//; /^$/d'; }
muster_has_line() (
    found=1
    while read -r line; do [ "$line" != "$1" ] || found=0; done
    exit $found
)
# Each driver has the serial in another place. The page of a SCSI disk begins with a header of four bytes.
muster_serials() {
    muster_lines "$(cat "/sys/block/$1/serial")" "$(cat "/sys/block/$1/device/serial")" \
        "$(dd "if=/sys/block/$1/device/vpd_pg80" bs=4 skip=1 | tr -d '\000')" \
        "$(muster_udev "$1" ID_SERIAL_SHORT)" "$(muster_udev "$1" ID_SERIAL)"
} 2>/dev/null
muster_wwns() {
    muster_lines "$(cat "/sys/block/$1/wwid")" "$(cat "/sys/block/$1/device/wwid")" \
        "$(muster_udev "$1" ID_WWN_WITH_EXTENSION)" | tr A-F a-f | sed -n 's/^naa\.//p; s/^eui\.//p; s/^0x//p'
} 2>/dev/null
muster_model() { muster_lines "$(cat "/sys/block/$1/device/model" 2>/dev/null)"; }
muster_list_disks() (
    for disk in $(muster_all_disks); do
        size=$(muster_megabytes "$disk")
        printf '/dev/%s size=%d.%03dGB serial=%s wwn=%s model=%s%s\n' "$disk" $((size / 1000)) $((size % 1000)) \
            "$(muster_serials "$disk" | sed -n 1p)" "$(muster_wwns "$disk" | sed -n '1s/^/0x/p')" \
            "$(muster_model "$disk")" \
            "$(! muster_is_removable "$disk" || echo ' (removable: only its serial or wwn names it)')"
    done
)

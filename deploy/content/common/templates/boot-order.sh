{% set disk_first = params["boot-order"] | default(value="network") == "disk" -%}
# muster_boot_order [chroot DIR]: makes the UEFI entry that has booted the installer the {{ "last" if disk_first else "first" }} one.
# If that fails, it adds a line to the file $muster_notes, for the last report.
muster_boot_order() (
    [ -d /sys/firmware/efi ] || exit 0
    entries=$("$@" efibootmgr) || entries=
    current=$(echo "$entries" | sed -n 's/^BootCurrent: //p')
    others=$(echo "$entries" | sed -n 's/^BootOrder: \(.*\)/,\1,/p' | sed "s/,$current,/,/; s/^,//; s/,\$//")
    order={% if disk_first %}${others:+$others,}$current{% else %}$current${others:+,$others}{% endif %}
    [ -n "$current" ] && "$@" efibootmgr -o "$order" >/dev/null && exit 0
    note="The boot order could not be set; check it in the firmware."
    echo "$note" >>"${muster_notes:-/dev/null}"
    muster_report "" "$note" || true
)

{% include "common/disk-facts.sh" %}
{% include "common/disk-members.sh" %}
# muster_disks_with KEY [VALUE [UP_TO]]: the names of the disks that fit. Only a serial or a WWN finds a removable
# disk, because a stick or the virtual drive of a BMC can have any size, and can be sda.
muster_disks_with() (
    best= found=
    for disk in $(muster_all_disks); do
        case $1 in serial | wwn) ;; *) if muster_is_removable "$disk"; then continue; fi ;; esac
        size=$(muster_megabytes "$disk")
        case $1 in
            any) ;;
            path) [ "$(readlink -f "$2")" = "/dev/$disk" ] || continue ;;
            serial) muster_serials "$disk" | muster_has_line "$2" || continue ;;
            wwn) muster_wwns "$disk" | muster_has_line "$2" || continue ;;
            model) { muster_model "$disk"; muster_udev "$disk" ID_MODEL; } 2>/dev/null | tr A-Z_ 'a-z ' | grep -qF -e "$2" || continue ;;
            size) [ "$size" -ge "$2" ] && [ "$size" -le "${3:-$size}" ] || continue ;;
            largest | smallest)
                [ "$1" = largest ] || size=-$size
                [ "$size" -ge "${best:-$size}" ] || continue
                [ "$size" = "$best" ] || found=
                best=$size
                ;;
            *) continue ;;
        esac
        found="$found $disk"
    done
    echo $found
)

# muster_no_disk REASON: lists all disks on the console and in a report of failure.
muster_no_disk() (
    list=$(muster_list_marked_disks)
    text="$1. Nothing was erased."
    if echo "$list" | grep -qv '(firmware RAID member)$\|(multipath)$'; then
        text="$text Name the disk: muster params set install-disk '{serial: \"SERIAL\"}' --machine "{{ machine.name | shell }}
    fi
    case $list in *'(firmware RAID member)'*) text="$text
Muster does not install on firmware RAID. To use its disks and lose their data, delete the array in the firmware setup, \
or run 'wipefs --all' on each member in the bootenv rescue." ;;
    esac
    case $list in *'(multipath)'*) text="$text
Muster does not set up multipath. To use such a disk, leave only one path to it during the install." ;;
    esac
    text="$text
$list"
    printf '%s\n' "$text" >&2
    muster_report failed "$text" >&2
)

{% set given = params["install-disk"] | default(value={}) -%}
{% set wanted = [{"path": it} if it is string else it for it in (given if given is array else [given])] -%}
{#- The same size or model twice stands for a pair of equal disks. -#}
{% set count = 2 if wanted | length == 2 and wanted[0] == wanted[1] and (wanted[0].size or wanted[0].model) else 1 -%}
# muster_disks: prints the devices to install on, one on each line. If there is any doubt, it prints none and fails.
muster_disks() (
{%- if params["install-storage"] %}
    # Installers that follow a layout do not come here. The others could erase a disk that it keeps.
    text='This installer cannot follow param `install-storage`. Nothing was erased. Set it to [], or install another OS.'
    echo "$text" >&2
    muster_report failed "$text" >&2
    exit 1
{%- endif %}
    udevadm settle >/dev/null 2>&1 || true
    chosen=
{%- for it in (wanted[:1] if count == 2 else wanted) %}
    set -- $(muster_disks_with {% include "common/disk-selector" %})
    if [ $# -ne {{ count }} ]; then
        muster_no_disk {% if it %}"$# disks fit "{{ it | json | shell }}" of param install-disk, but exactly {{ count }} must{% if it.serial %}; a replaced disk needs a new discovery{% endif %}"
        {%- else %}"The machine has $# disks, and param install-disk names none"{% endif %}
        exit 1
    fi
    {%- if not loop.first %}
    if [ "$chosen" = " $1" ]; then
        muster_no_disk "Both items of param install-disk name /dev/$1"
        exit 1
    fi
    {%- endif %}
    chosen="$chosen $*"
{%- endfor %}
    # Members and paths have counted as disks so far. Otherwise a data disk beside an array would be the only disk.
    set -- $chosen
    reason=$(muster_why_unusable "$@")
    [ -n "$reason" ] || reason=$(muster_why_kept "$@")
    if [ -n "$reason" ]; then
        muster_no_disk "$reason"
        exit 1
    fi
    printf '/dev/%s\n' "$@"
)

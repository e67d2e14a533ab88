{#- The steps between the choice of the disks and the installer's own work. It needs common/disks.sh and
    common/confirm-install.sh, and with a layout common/storage.sh. An OS sets `clears_disks_itself` if its installer takes
    old arrays and volume groups apart, after it has checked its answers. -#}
{% include "common/forget.sh" -%}
{% if clears_disks_itself -%}
# muster_array_ids DEVICE…: prints the UUID of each array that has a member on these disks.
muster_array_ids() { lsblk --raw --noheadings --output FSTYPE,UUID "$@" | sed -n 's/^linux_raid_member //p' | sort -u; }

# muster_may_share DEVICE…: whether an array of these disks reaches another disk, or a volume group may.
muster_may_share() (
    lvm vgs --noheadings -o pv_count 2>/dev/null | grep -qv '^ *1$' && exit 0
    for other in $(muster_all_disks); do
        case " $* " in *" /dev/$other "*) continue ;; esac
        { muster_array_ids "$@"; muster_array_ids "/dev/$other"; } | sort | uniq -d | grep -q . && exit 0
    done
    exit 1
)

{% endif -%}
# muster_prepare_disks DEVICE…: confirms the install, and takes the old arrays and volume groups of these disks apart. Call
# it when all else is checked, and name volume groups only after it, or an old one counts as that of another disk.
# shellcheck disable=SC2120 # With a hook, an OS may name no disk.
muster_prepare_disks() {
    muster_confirm_install || return
    {%- if params["install-storage"] and storage_plan.kept_groups %}
    muster_make_kept >&2 || muster_storage_fault "A blank disk that the storage layout keeps could not be formatted" || return
    {%- endif %}
    {%- if clears_disks_itself %}
    # It would also write to the members on other disks. Without any, the old OS can stay until the answers are checked.
    if [ $# = 0 ] || ! muster_may_share "$@"; then
        for disk; do release "${disk#/dev/}" >&2 || true; done
        return
    fi
    {%- endif %}
    for disk; do forget "${disk#/dev/}" >&2; done
}

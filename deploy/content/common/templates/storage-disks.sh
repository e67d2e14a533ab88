{#- Chooses the disks of the storage plan. It needs common/disks.sh. -#}
# muster_storage_fault REASON: reports why the layout cannot be installed, with all disks, and fails.
muster_storage_fault() (
    text="$1. Nothing was erased.
$(muster_list_marked_disks)"
    printf '%s\n' "$text" >&2
    muster_report failed "$text" >&2
    exit 1
)

# Prints the disks that no group has so far.
muster_remaining_disks() (
    for disk in $(muster_disks_with any); do
        case $named in *"<$(muster_identity "$disk")>"*) ;; *) echo "$disk" ;; esac
    done
)

# muster_add_members COUNT DESCRIPTION KEY…: adds the disks that fit a selector to $members.
muster_add_members() {
    wanted=$1 described=$2
    shift 2
    if [ "$1" = serial ]; then advice='; a replaced disk needs a new discovery'; else advice=''; fi
    # shellcheck disable=SC2046 # They print lists.
    if [ "$1" = remaining ]; then set -- $(muster_remaining_disks); else set -- $(muster_disks_with "$@"); fi
    [ $# = "$wanted" ] || muster_storage_fault "$described must fit $wanted of the disks, but fits $#$advice" || return
    for disk; do
        identity="<$(muster_identity "$disk")>" reason=$(muster_why_unusable "$disk")
        case $named in *"$identity"*) reason="The storage layout names /dev/$disk twice, or by two paths" ;; esac
        [ -z "$reason" ] || muster_storage_fault "$reason" || return
        named=$named$identity members="${members:+$members }/dev/$disk"
    done
}

# muster_measure_members LEAST RESERVED PARTITIONS: sets $space to what the smallest of $members has for volumes, in MiB.
muster_measure_members() {
    space=
    for disk in $members; do
        size=$(($(cat "/sys/block/${disk#/dev/}/size") / 2048))
        # blivet aligns the first start and each end to the optimal I/O size. The plan allows only for 1 MiB.
        unit=$(cat "/sys/block/${disk#/dev/}/queue/optimal_io_size" 2>/dev/null) || unit=0
        [ "$unit" -le 1048576 ] || size=$((size - (unit + 1048575) * ($3 + 1) / 1048576))
        [ $size -ge "$1" ] || muster_storage_fault "$disk has $size MiB, but the storage layout needs $1 MiB on it" || return
        [ $((size - $2)) -ge "${space:-$size}" ] || space=$((size - $2))
    done
}

# muster_choose_disks: sets diskN for each disk of the plan, membersN and spaceN for each group, and $erased.
# shellcheck disable=SC2086 # $members and $erased are lists.
muster_choose_disks() {
    udevadm settle >/dev/null 2>&1 || true
    named='' erased=''
{%- set last = [group for group in storage_plan.groups if group.takes_remaining] %}
{%- for group in [...[group for group in storage_plan.groups if not group.takes_remaining], ...last] %}
    members=
    {%- for chosen in group.selectors %}
    {%- set it = {"path": chosen.selector} if chosen.selector is string else chosen.selector or {} %}
    {%- set described = "In group " ~ group.number ~ " of the storage layout, " ~ ("disks: remaining" if group.takes_remaining else (it | json) if it else "the default without param install-disk") %}
    muster_add_members {{ chosen.count }} {{ described | shell }} {% if group.takes_remaining %}remaining{% else %}{% include "common/disk-selector" %}{% endif %} || return
    {%- endfor %}
    muster_measure_members {{ group.least_mib }} {{ group.reserved_mib }} {{ group.partitions | length }} || return
    members{{ group.number }}=$members space{{ group.number }}=$space
    set -- $members
    {% for number in group.disks %}{{ "" if loop.first else " " }}disk{{ number }}=${{ "{" ~ loop.index ~ "}" }}{% endfor %}
    {%- if not group.keep %}
    erased="${erased:+$erased }$members"
    {%- endif %}
{%- endfor %}
    reason=$(muster_why_kept $erased)
    [ -z "$reason" ] || muster_storage_fault "$reason"
}

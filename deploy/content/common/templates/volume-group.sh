{%- set host %}{% include "common/hostname" %}{% endset -%}
{% include "common/array-data.sh" -%}
# Prints each member of an array with the volume group in its data. LVM does not see the rest of a mirror that is not running,
# but the installer or the new OS would start it.
muster_groups_on_members() (
    for member in $(blkid -c /dev/null -t TYPE=linux_raid_member -o device 2>/dev/null); do
        offset=$(muster_array_data "$member") || continue
        dd "if=$member" bs=512 "skip=$offset" count=128 2>/dev/null | tr '\000' '\n' | grep -a -B 2 '^seqno = ' |
            sed -n "s|^\([A-Za-z0-9_.+-]*\) {\$|$member \1|p"
    done
)

# muster_volume_group DEVICE…: prints a name for the volume group that none on the other disks has. It begins with $wanted_name, if that is set.
# $taken_names are those of the groups that the installer has yet to make.
muster_volume_group() (
    taken=$(lvm pvs --noheadings -o pv_name,vg_name 2>/dev/null || true; muster_groups_on_members) || true
    for disk; do taken=$(echo "$taken" | grep -v "^ *${disk}p\?[0-9]* ") || taken=; done
    wanted_name=${wanted_name:-vg_{{ host[:40] }}}
    name=$wanted_name number=1
    while echo "$taken" | grep -q " $name *\$" || echo " ${taken_names:-} " | grep -qF " $name " || muster_is_in_dev "$name"; do
        number=$((number + 1))
        name=${wanted_name}_$number
    done
    echo "$name"
)

# vgcreate refuses a name that is in /dev. The folder of an old volume group has only links to its volumes, and goes with them.
muster_is_in_dev() (
    [ -d "/dev/$1" ] || { [ -e "/dev/$1" ] || [ -L "/dev/$1" ]; exit; }
    case $1 in mapper | md | shm | mqueue | hugepages) exit 0 ;; esac
    for entry in "/dev/$1"/*; do
        case $(readlink "$entry") in ../dm-* | /dev/mapper/*) ;; *) [ ! -e "$entry" ] || exit 0 ;; esac
    done
    exit 1
)

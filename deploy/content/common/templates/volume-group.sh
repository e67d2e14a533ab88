{%- set host %}{% include "common/hostname" %}{% endset -%}
# muster_volume_group DEVICE…: prints a name for the volume group that none on the other disks has. It begins with $wanted_name, if that is set.
muster_volume_group() (
    taken=$(lvm pvs --noheadings -o pv_name,vg_name 2>/dev/null) || taken=
    for disk; do taken=$(echo "$taken" | grep -v "^ *${disk}p\?[0-9]* ") || taken=; done
    wanted_name=${wanted_name:-vg_{{ host[:40] }}}
    name=$wanted_name number=1
    while echo "$taken" | grep -q " $name *\$"; do
        number=$((number + 1))
        name=${wanted_name}_$number
    done
    echo "$name"
)

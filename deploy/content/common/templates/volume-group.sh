{%- set host %}{% include "common/hostname" %}{% endset -%}
# muster_volume_group DEVICE…: prints a name for the volume group that none on the other disks has.
muster_volume_group() (
    taken=$(lvm pvs --noheadings -o pv_name,vg_name 2>/dev/null) || taken=
    for disk; do taken=$(echo "$taken" | grep -v "^ *${disk}p\?[0-9]* ") || taken=; done
    name=vg_{{ host[:40] }} number=1
    while echo "$taken" | grep -q " $name *\$"; do
        number=$((number + 1))
        name=vg_{{ host[:40] }}_$number
    done
    echo "$name"
)

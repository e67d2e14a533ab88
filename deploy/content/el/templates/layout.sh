{#- Writes the file `layout`, as a hook would. `autopart` is not used: it ends the root at 15 or 70 GiB. -#}
{%- set layout = params["install-layout"] | default(value="plain") -%}
{%- set mirrored = layout == "raid1" -%}
if [ -d /sys/firmware/efi ]; then
{%- if mirrored %}
    echo 'part raid.11 --size=600 --ondisk=MUSTER_DISK1'
    echo 'part raid.12 --size=600 --ondisk=MUSTER_DISK2'
    echo 'raid /boot/efi --device=efi --level=RAID1 --fstype=efi raid.11 raid.12'
{%- else %}
    echo 'part /boot/efi --fstype=efi --size=600'
{%- endif %}
else
    printf 'part biosboot --fstype=biosboot --size=1 --ondisk=%s\n' "$@"
fi >layout
cat >>layout <<'END'
{%- if mirrored %}
part raid.21 --size=2048 --ondisk=MUSTER_DISK1
part raid.22 --size=2048 --ondisk=MUSTER_DISK2
part raid.31 --size=4096 --grow --ondisk=MUSTER_DISK1
part raid.32 --size=4096 --grow --ondisk=MUSTER_DISK2
raid /boot --device=boot --level=RAID1 --fstype=xfs raid.21 raid.22
raid / --device=root --level=RAID1 --fstype=xfs MUSTER_ENCRYPT raid.31 raid.32
{%- else %}
part /boot --fstype=xfs --size=2048
{%- if layout == "lvm" %}
part pv.1 --size=4096 --grow MUSTER_ENCRYPT
volgroup MUSTER_GROUP pv.1
logvol / --vgname=MUSTER_GROUP --name=root --fstype=xfs --size=3072 --grow
{%- else %}
part / --fstype=xfs --size=4096 --grow MUSTER_ENCRYPT
{%- endif %}
{%- endif %}
END

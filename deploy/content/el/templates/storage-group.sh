{#- Adds the commands for `group` to the file `layout`. #}
{%- if [partition for partition in group.partitions if partition.is_lvm] %}
# shellcheck disable=SC2086 # $erased is a list.
volume_group=$(wanted_name={% include "common/storage-volume-group" %} muster_volume_group $erased)
taken_names="${taken_names:-} $volume_group"
{%- endif %}
{%- for partition in group.partitions %}
{%- set size = partition.size %}
{%- set mebibytes %}{% include "common/storage-size" %}{% endset %}
{%- set encryption = " MUSTER_ENCRYPT" if partition.may_encrypt else "" %}
{#- What is on the partition or its array: the mount point, and the options of the command. #}
{%- set content -%}
    {%- if partition.role == "bios" %}biosboot --fstype=biosboot
    {%- elif partition.is_lvm %}pv.{{ group.number }}
    {%- else %}{% set volume = partition.volumes | first %}{% include "el/volume" %}
    {%- endif %}{{ encryption }}
{%- endset %}
{{ {"bios": "[ -d /sys/firmware/efi ] || ", "efi": "[ ! -d /sys/firmware/efi ] || "}[partition.role] or "" }}cat >>layout <<END
{%- for number in group.disks %}
part {{ "raid." ~ (number * 1000 + partition.number) if partition.raid else content }} --size={{ mebibytes }} --ondisk=${disk{{ number }}#/dev/}
{%- endfor %}
{%- if partition.raid %}
raid {{ content }} --device={{ partition.array_name or partition.name }} --level={{ partition.raid | upper }}
{%- for number in group.disks %} raid.{{ number * 1000 + partition.number }}{% endfor %}
{%- endif %}
{%- if partition.is_lvm %}
volgroup $volume_group --pesize=4096 pv.{{ group.number }}
{%- for volume in partition.volumes %}{% set size = volume.size %}
logvol {% include "el/volume" %} --vgname=$volume_group --name={{ volume.name }} --size={% include "common/storage-size" %}
{%- endfor %}
{%- endif %}
END
{%- endfor -%}

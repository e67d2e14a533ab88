{#- Fills in the disks, sizes and names that ubuntu/storage-group has left open for `group`. #}
fill_in{% for number in group.disks %} "DISK{{ number }}=$disk{{ number }}"{% endfor %}
{%- for partition in group.partitions %}{% set size = partition.size %}
fill_in SIZE_{{ group.number }}_{{ partition.number }}={% include "common/storage-size" %}M
{%- if partition.is_lvm %}
# shellcheck disable=SC2086 # $erased is a list.
volume_group=$(wanted_name={% include "common/storage-volume-group" %} muster_volume_group $erased)
taken_names="${taken_names:-} $volume_group"
fill_in "GROUP_{{ group.number }}=$volume_group"
{%- for volume in partition.volumes %}{% set size = volume.size %}
fill_in VOLUME_{{ group.number }}_{{ loop.index }}={% include "common/storage-size" %}M
{%- endfor %}
{%- endif %}
{%- endfor -%}

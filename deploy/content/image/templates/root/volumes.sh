{#- Prints the mount point and the size of each file system of `group`. -#}
{%- for partition in group.partitions %}{% for volume in partition.volumes %}{% if volume.mount %}
    {%- set size = volume.size %}
    echo {{ volume.mount }} {% include "common/storage-size" %}
{%- endif %}{% endfor %}{% endfor -%}

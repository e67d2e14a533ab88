{#- The function that builds `group`, or recognises it: $step is muster_make or muster_open. -#}
{%- set types = {"bios": "21686148-6449-6E6F-744E-656564454649", "efi": "uefi"} -%}
# shellcheck disable=SC2086 # $step is one word.
muster_group{{ group.number }}() {
    members=$members{{ group.number }}
    ${step}_table
    {%- for partition in group.partitions %}{% set size = partition.size %} {% include "common/storage-size" %}:
        {{- types[partition.role] or ("raid" if partition.raid else "linux") }}
    {%- endfor %} || return
    {%- for partition in group.partitions %}{% if partition.volumes %}
    muster_use_partition {{ partition.number }}
    {%- if partition.raid %}
    {#- With its metadata at the end, the firmware takes each member for a plain partition. #}
    ${step}_raid {{ partition.name }} {{ partition.raid }} {{ "1.0" if partition.role == "efi" else "1.2" }} || return
    {%- endif %}
    {%- if partition.may_encrypt and params["install-passphrase"] %}
    ${step}_luks {{ partition.name }}_crypt || return
    {%- endif %}
    {%- if partition.is_lvm %}
    ${step}_volume_group {% include "common/storage-volume-group" %} || return
    {%- endif %}
    {%- for volume in partition.volumes %}{% set size = volume.size %}
    {%- if partition.is_lvm %}
    ${step}_volume {{ volume.name }} {% include "common/storage-size" %} || return
    {%- endif %}
    ${step}_file_system {{ volume.fs }} {{ volume.mount or "none" }} {{ volume.options }} || return
    {%- endfor %}
    {%- endif %}{% endfor %}
}

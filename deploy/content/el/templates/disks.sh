{#- Writes disks.ks, and leaves the names of the disks to erase in $@. -#}
{% include "common/disks.sh" -%}
{% include "common/volume-group.sh" -%}
{% if params["install-storage"] -%}
{% set system = [group for group in storage_plan.groups if group.is_system] | first -%}
{% include "common/storage.sh" %}
muster_check_storage
disks=$erased boot_disk=$disk{{ system.disks | first }}
{% else -%}
disks=$(muster_disks)
boot_disk=$(echo "$disks" | sed -n 1p)
{% endif -%}
set -- $(echo $disks | sed 's|/dev/||g')
encrypt={% if params["install-passphrase"] %}$(muster_secret encryption){% endif %}
{% include "common/confirm-install.sh" -%}
{% include "common/prepare-disks.sh" -%}
muster_prepare_disks "$@"
group=$(muster_volume_group $disks)
drives=$(echo "$*" | tr ' ' ,)
cat >disks.ks <<END
ignoredisk --only-use=$drives
zerombr
clearpart --all --initlabel --disklabel=gpt --drives=$drives
END
printf '%s\n' "bootloader --boot-drive=${boot_disk#/dev/}"{% if arguments and '"' not in arguments %}{{ (' --append="' ~ arguments ~ '"') | shell }}{% endif %} >>disks.ks
{% if params["install-storage"] -%}
: >layout
{#- The kept disks are hidden from Anaconda. #}
{%- for group in storage_plan.groups %}{% if not group.keep %}{% include "el/storage-group.sh" %}{% endif %}{% endfor %}
{% elif params["install-layout-hook"] -%}
{% set text = render(template=params["install-layout-hook"], format="kickstart") %}{% include "common/print" %} >layout
{% else %}{% include "el/layout.sh" %}{% endif -%}
sed "s/MUSTER_DISK1/$1/g; s/MUSTER_DISK2/${2:-}/g; s/MUSTER_GROUP/$group/g" layout | while read -r line; do
    case $line in *MUSTER_ENCRYPT*) line=${line%%MUSTER_ENCRYPT*}$encrypt${line#*MUSTER_ENCRYPT} ;; esac
    printf '%s\n' "$line"
done >>disks.ks

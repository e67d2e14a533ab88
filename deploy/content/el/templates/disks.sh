{#- Writes disks.ks, and leaves the names of the disks in $1 and $2. -#}
{% include "common/disks.sh" -%}
disks=$(muster_disks)
set -- $(echo "$disks" | sed 's|^/dev/||')
encrypt={% if params["install-passphrase"] %}$(muster_secret encryption){% endif %}
{% include "el/forget.sh" -%}
{% include "common/confirm-install.sh" -%}
muster_confirm_install || exit 1
for disk; do forget "$disk" >&2; done
{% include "common/volume-group.sh" -%}
group=$(muster_volume_group $disks)
cat >disks.ks <<END
ignoredisk --only-use=$1${2:+,$2}
zerombr
clearpart --all --initlabel --disklabel=gpt --drives=$1${2:+,$2}
END
printf '%s\n' "bootloader --boot-drive=$1"{% if arguments and '"' not in arguments %}{{ (' --append="' ~ arguments ~ '"') | shell }}{% endif %} >>disks.ks
{% if params["install-layout-hook"] -%}
{% set text = render(template=params["install-layout-hook"], format="kickstart") %}{% include "common/print" %} >layout
{% else %}{% include "el/layout.sh" %}{% endif -%}
sed "s/MUSTER_DISK1/$1/g; s/MUSTER_DISK2/${2:-}/g; s/MUSTER_GROUP/$group/g" layout | while read -r line; do
    case $line in *MUSTER_ENCRYPT*) line=${line%%MUSTER_ENCRYPT*}$encrypt${line#*MUSTER_ENCRYPT} ;; esac
    printf '%s\n' "$line"
done >>disks.ks

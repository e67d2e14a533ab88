{#- The installer has written its answers to /autoinstall.yaml with one value on each line, and reads them again after
    this script. Its own `match` would take any one of several disks. -#}
set -e
mkdir -p -m 700 /run/muster
cd /run/muster
cat >report.sh <<'END'
{% include "common/report.sh" %}muster_failed=/run/muster/failed
END
. ./report.sh
stop() { echo "$1" >&2; muster_report failed "$1. Nothing was erased."; exit 1; }
{%- if params.packages %}
{ ip route; ip -6 route; } | grep -q '^default' ||
    stop "Without a default route the installer uses no mirror. Give the subnet a router, or unset param packages"
{%- endif %}
{% include "common/confirm-install.sh" -%}
{% if params["install-passphrase"] or params["proxy-credentials"] %}{% include "common/secret.sh" %}{% endif -%}
{% if params["ca-certificates"] %}{% include "common/certificates.sh" -%}
muster_trust_certificates ""
cp /etc/ssl/certs/ca-certificates.crt /run/muster-ca.pem
chmod 644 /run/muster-ca.pem
{% endif -%}
{% if params["http-proxy"] and params["proxy-credentials"] %}{% include "common/proxy.sh" -%}
muster_secret proxy-credentials >proxy-credentials
. ./proxy-credentials
muster_apt_login /run/muster
{% endif -%}
{% set repositories %}{% include "common/repositories" %}{% endset -%}
{% set hooks = [render(template=params[name]) for name in [`packages-hook`, `answers-hook`] if params[name] and params.repositories] | join(sep="\n") -%}
{#- The installer sets up a hook's network and proxy only after this script. -#}
{% if repositories | from_yaml | get(key="apt") and "network:" not in hooks and "proxy:" not in hooks -%}
{% include "common/apt-repository-checks.sh" -%}
faults=$(muster_apt_repository_faults)
[ -z "$faults" ] || stop "${faults%.}"
{% endif -%}
{% if params["install-early"] %}{% include "common/early.sh" -%}
muster_early
{% endif -%}
{% include "common/disks.sh" -%}
{% include "common/volume-group.sh" -%}
{% if params["install-storage"] %}{% include "common/storage.sh" %}
muster_check_storage
disks=$erased
{% else -%}
disks=$(muster_disks)
{% endif -%}
{% if params["install-passphrase"] -%}
muster_secret passphrase >passphrase
{% endif -%}
set -- $disks
# The installer finds a disk by its serial, even if it is given a path.
for disk; do
    serial=$(muster_udev "${disk#/dev/}" ID_SERIAL 2>/dev/null) && [ -n "$serial" ] || continue
    same=$(muster_disks_with serial "$serial")
    [ "/dev/$same" = "$disk" ] || stop "The installer cannot tell $same apart, which have the serial $serial. Detach all but one"
done
if [ -d /sys/firmware/efi ]; then uefi=true bios=false; else uefi=false bios=true; fi
fill_in() {
    for pair; do sed -i "s|: MUSTER_${pair%=*}\$|: ${pair#*=}|" /autoinstall.yaml; done
}
{% set clears_disks_itself = true -%}
{% include "common/prepare-disks.sh" -%}
# shellcheck disable=SC2119 # A hook may preserve the arrays and volumes of its disks.
muster_prepare_disks{{ "" if params["install-layout-hook"] and not params["install-storage"] else ' "$@"' }}
fill_in UEFI=$uefi BIOS=$bios KEYFILE=/run/muster/passphrase
{%- if params["install-storage"] %}
{%- for group in storage_plan.groups %}{% if not group.keep %}{% include "ubuntu/storage-group.sh" %}{% endif %}{% endfor %}
{%- else %}
fill_in "GROUP=$(muster_volume_group "$@")" "DISK1=$1" "DISK2=${2:-none}"
{%- endif %}
muster_report "" "installing on $*" || true

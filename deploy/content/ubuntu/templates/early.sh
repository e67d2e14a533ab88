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
{% include "common/disks.sh" -%}
disks=$(muster_disks)
{% if params["install-passphrase"] %}{% include "common/secret.sh" -%}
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
{% include "common/volume-group.sh" -%}
for pair in "GROUP=$(muster_volume_group "$@")" "DISK1=$1" "DISK2=${2:-none}" UEFI=$uefi BIOS=$bios KEYFILE=/run/muster/passphrase; do
    sed -i "s|: MUSTER_${pair%=*}\$|: ${pair#*=}|" /autoinstall.yaml
done
muster_report "" "installing on $*" || true

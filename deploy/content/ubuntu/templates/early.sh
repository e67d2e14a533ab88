{#- The installer has written its answers to /autoinstall.yaml with one value on each line, and reads them again after
    this script. Its own `match` would take any one of several disks. -#}
set -e
mkdir -p -m 700 /run/muster
cd /run/muster
cat >report.sh <<'END'
{% include "common/report.sh" %}END
. ./report.sh
{% include "common/disks.sh" -%}
disks=$(muster_disks) || { : >reported; exit 1; }
{% if params["install-passphrase"] %}{% include "common/secret.sh" -%}
muster_secret passphrase >passphrase || { : >reported; exit 1; }
{% endif -%}
set -- $disks
if [ -d /sys/firmware/efi ]; then uefi=true bios=false; else uefi=false bios=true; fi
for pair in "DISK1=$1" "DISK2=${2:-none}" UEFI=$uefi BIOS=$bios KEYFILE=/run/muster/passphrase; do
    sed -i "s|: MUSTER_${pair%=*}\$|: ${pair#*=}|" /autoinstall.yaml
done
muster_report "" "installing on $*" || true

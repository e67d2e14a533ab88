{#- Installs a root archive. It runs in the rescue system, in place of that system's own script. -#}
{%- if medium.facts.root -%}
{%- set builds_all = true -%}
{%- set secret_files %}{% include "image/secret-files" %}{% endset -%}
{%- set unlocks = params["install-unlock"] and (params["install-unlock"].tang or params["install-unlock"].tpm) or false -%}
{%- set system = [group for group in storage_plan.groups if group.is_system] | first -%}
{% include "common/report.sh" %}
{% include "common/redact.sh" %}
{% include "common/confirm-install.sh" %}
{% include "common/disks.sh" %}
{% include "common/volume-group.sh" %}
{% include "common/storage.sh" %}
{% include "common/prepare-disks.sh" %}
{% include "common/storage-mount-kept.sh" %}
{% include "common/boot-entries.sh" %}
{% include "common/boot-order.sh" %}
{% include "common/host-keys.sh" %}
{% include "image/root/archive.sh" %}
{% include "image/first-boot.sh" %}
{% include "image/root/system.sh" %}
{%- if unlocks %}
{% include "common/unlock.sh" %}
{%- endif %}
{% include "image/root/dracut.sh" %}
{% include "image/root/selinux.sh" %}
{% if medium.facts.family == "debian" %}{% include "image/root/debian.sh" %}{% else %}{% include "image/root/el.sh" %}{% endif %}
{%- if params["install-passphrase"] %}
{% include "common/secret.sh" %}
{%- endif %}
{%- if params["install-early"] and "early.sh" not in secret_files %}
{% include "common/early.sh" %}
{%- endif %}
# again REASON: ends this attempt without a report, because the next one may succeed. The cluster limits the attempts.
again() {
    echo "$1"
    : >"$muster_failed"
    exit 1
}

fail() {
    echo "$1"
    muster_report failed "$1"
    exit 1
}

tell() {
    echo "MUSTER-STEP $1"
    muster_report "" "$1" || true
}

# download HTTP|HTTPS PATH FILE: fetches a file of this machine from any node. One that can have secrets needs HTTPS.
download() {
    download_by=$1 download_path=$2 download_file=$3
    case $download_by in
        HTTP) set --{% for url in machine.urls %} {{ url | shell }}{% endfor %} ;;
        *) set --{% for url in machine.https_urls %} {{ url | shell }}{% endfor %} ;;
    esac
    echo {{ ca | trim | shell }} >ca.pem
    for pause in 0 2 8 20 30; do
        sleep "$pause"
        for url; do
            curl -fgsS -m 20 --cacert ca.pem -o "$download_file" "$url/t/{{ machine.token }}/$download_path" && return
        done
    done
    tell "no node sent $download_path by $download_by; check that the machine reaches that port, and its clock: $(date)"
    again "no node sent $download_path"
}

# download_seed NAME: fetches a file for cloud-init. A hook may have a secret that Muster does not know, so it uses HTTPS.
# It tries seed/ first, which nodes also send to a static address that is not reserved.
download_seed() {
    download HTTPS "seed/$1" "seed/$1"
    [ "$(head -c 11 "seed/$1")" != https_only ] || download HTTPS "$1" "seed/$1"
}

# All that can fail without a write to a disk.
prepare() {
    if [ -d /sys/firmware/efi ]; then firmware=uefi; else firmware=bios; fi
    archive_tools={{ medium.facts.tools | shell }}
    case " $archive_tools " in *" $firmware "*) ;; *)
        fail "This machine has started by $firmware, but the root archive has no GRUB for that. Nothing was erased. Change the boot mode, or the archive." ;;
    esac
    mkdir seed
    download HTTP meta-data seed/meta-data
    download_seed user-data
    {%- if params.network or params["network-hook"] %}
    download_seed network-config
    {%- else %}
    download HTTP var/lib/cloud/seed/nocloud/network-config seed/network-config
    {%- endif %}
    {%- if params["install-passphrase"] %}
    muster_secret passphrase >"$muster_key_file"
    {%- endif %}
    {%- if "early.sh" in secret_files %}
    download HTTPS early.sh early.sh
    . ./early.sh
    {%- endif %}
    {%- if params["install-early"] %}
    muster_early || again "the script of param install-early has not succeeded"
    {%- endif %}
    muster_check_storage
    system_disks=$members{{ system.number }}
    check_room
    can_fetch_archive || again "no node sends the root archive"
    {%- if unlocks %}
    muster_check_unlock
    for url in{% for url in medium.urls %} {{ url | shell }}{% endfor %}; do
        curl -fgsS -m 20 -o network-arguments.sh "$url/network-arguments.sh" && return
    done
    again "no node sent network-arguments.sh"
    {%- endif %}
}

build_storage() {
    records=$muster_storage/erased step=muster_make partition_name=muster
    {%- for group in storage_plan.groups %}{% if not group.keep %}
    muster_group{{ group.number }}
    {%- endif %}{% endfor %}
}

run_steps() {
    set -e
    prepare
    # shellcheck disable=SC2086 # $erased is a list.
    muster_prepare_disks $erased || again "the disks were not prepared"
    tell "installing on $erased"
    build_storage
    mount_target
    tell "unpacking the root archive"
    unpack_archive
    enter_target
    configure_storage
    leave_container
    configure_cloud_init
    muster_host_keys /target
    {%- if unlocks %}
    tell "binding the encrypted volumes"
    muster_bind_volumes /target "$muster_key_file"
    {%- endif %}
    tell "writing the initramfs and the boot loader"
    write_initramfs
    write_boot_loader
    [ $firmware = bios ] || add_uefi_entries
    label_files
    leave_target
    : >finished
}

export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
umask 022
install -d -m 700 /run/muster
cd /run/muster || exit
muster_failed=$PWD/failed muster_notes=$PWD/notes muster_key_file=$PWD/passphrase
: >"$muster_notes"
archive_kernel={{ medium.facts.kernel | shell }}
# Older kernels cannot mount XFS with these features.
case $archive_kernel in 4.* | 5.[0-9].*) muster_xfs_options='-m bigtime=0,inobtcount=0' ;; esac

(run_steps) </dev/null 2>&1 | tee install.log
if [ -e finished ]; then
    summary=$(echo installed {{ medium.facts.root_sha256 | shell }} | cat - "$muster_notes" | paste -sd ' ')
    muster_report 'done' "$summary" && echo MUSTER-REPORTED
else
    echo MUSTER-FAILED
    muster_report failed "the install has failed:
$(grep -av '^$' install.log | tail -n 12 | muster_redact)"
    sleep 10
fi
reboot
{% endif -%}

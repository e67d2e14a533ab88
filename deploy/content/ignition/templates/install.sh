{#- The install, in the live OS. Before it includes this, an OS defines the variables labels, entry, esp and loader, and
    two functions: `prepare`, which writes to no disk, and `write_disk`. Both can use $disk and $sector_size. -#}
{% include "common/report.sh" %}
{% include "common/redact.sh" %}
{% include "common/disks.sh" %}
{% include "common/boot-entries.sh" %}
{% include "common/boot-order.sh" %}
{% include "common/confirm-install.sh" %}
{% include "common/prepare-disks.sh" %}
{%- if params["install-early"] %}
{% include "common/early.sh" %}
{%- endif %}
# refuse REASON: ends the install before the disk is written.
refuse() {
    echo "$1" >&2
    muster_report failed "Nothing was erased: $1"
    exit 1
}

# download FILE URL…: fetches a file from the first of these folders that sends all of it.
download() {
    file=$1
    shift
    for pause in 0 2 8 20 30; do
        sleep "$pause"
        for url; do
            curl -fgsS --connect-timeout 10 --speed-time 60 -o "$file" "$url/$file" 2>download.log && return
        done
    done
    refuse "no node sent $file: $(muster_redact <download.log)"
}

# The OS finds its partitions by label, so it could take those of another disk for its own.
check_labels() {
    if muster_multipath_paths | muster_has_line "${disk#/dev/}"; then
        refuse "$disk is one of several paths to a multipath disk; leave only one path to it"
    fi
    : >labels
    for other in $(muster_all_disks); do
        [ "/dev/$other" = "$disk" ] || lsblk --pairs --paths --output NAME,LABEL,PARTLABEL "/dev/$other" >>labels
    done
    if duplicates=$(grep -E " ($labels)" labels); then
        refuse "another disk has a label that this OS boots from. In the bootenv rescue, change the label or erase that disk.
$duplicates"
    fi
}

# Ignition reads the merged configs only at the first boot, when nothing can report a failure.
check_config() {
    jq -e '[.ignition.config.merge[].source | ltrimstr("data:;base64,") | @base64d | fromjson | .ignition.version]
        | all(startswith("3."))' config.ign >/dev/null 2>&1 ||
        refuse "the user data or a hook is not valid JSON with an ignition.version of 3.x"
}

# After a failure, the machine stays in the live OS with the log on its console.
report_failure() {
    cat install.log
    muster_report failed "the install has failed:
$(grep -av '^$\|^Read disk' install.log | tail -n 12 | muster_redact)"
}

set -eu
umask 077
mkdir -p /var/tmp/muster
cd /var/tmp/muster
muster_failed=$PWD/failed
muster_notes=$PWD/notes
: >"$muster_notes"
trap '[ $? = 0 ] || report_failure' EXIT

# The log is not a pipe, because flatcar-install leaves a process behind that would keep it open.
(
    {%- if params["install-early"] %}
    muster_early
    {%- endif %}
    disk=$(muster_disks)
    sector_size=$(cat "/sys/block/${disk#/dev/}/queue/logical_block_size")
    check_labels
    prepare
    muster_report "" "installing on $disk" || true
    download config.ign{% for url in machine.urls %} {{ (url ~ "/t/" ~ machine.token) | shell }}{% endfor %}
    check_config
    muster_prepare_disks "$disk"
    write_disk
    muster_replace_boot_entries "$entry" "$loader" "$esp" "$disk" ||
        echo "The UEFI boot entry could not be added; check it in the firmware." >>"$muster_notes"
    muster_boot_order env
    sync
) >install.log 2>&1

# If no node takes the report, the next network boot starts another attempt.
muster_report "done" "$(echo installed; cat "$muster_notes")" || true
trap - EXIT
systemctl --no-block reboot

#!/bin/sh
# The steps that start.sh has hooked into the installer.
# From 9.2.9 on, the installer first asks `answers vlan-id` for the VLAN of the ISO, before it has a network. There is none.
[ $# = 1 ] || exit 0
mkdir -p /tmp/muster
muster_failed=/tmp/muster/failed muster_notes=/tmp/muster/notes
{% include "common/report.sh" %}
{% include "common/confirm-install.sh" %}
{% include "common/redact.sh" %}
{% include "common/disks.sh" %}
{% include "common/boot-order.sh" %}
{% include "proxmox-ve/lease.sh" %}
{%- if params["ca-certificates"] %}
{% include "common/certificates.sh" %}
{%- endif %}
{%- if params.repositories %}
{% include "common/apt-repositories.sh" %}
{%- endif %}
{%- if params["install-early"] %}
{% include "common/early.sh" %}
{%- endif %}
{%- if params["install-late"] %}
{% include "common/late.sh" %}
{%- endif %}
{%- if params["install-agent"] %}
{% include "common/agent.sh" %}
{%- endif %}
{% include "common/host-keys.sh" %}
fail() {
    muster_report failed "$1"
    exit 1
}

# Proxmox gives the new system its own kernel arguments, and that would not boot with `initrd=` and `rdinit=`.
hide_boot_arguments() {
    {%- set arguments %}{% include "common/kernel-args" %}{% endset %}
    echo {{ arguments | shell }} >/tmp/muster/cmdline
    mount --bind /tmp/muster/cmdline /proc/cmdline || fail "The kernel arguments could not be set. Nothing was erased."
}

# This runs before Proxmox looks at the network.
prepare() {
    muster_query='' muster_confirm_install restart_dhcp || exit 1
{%- if params["install-early"] %}
    muster_early || exit 1
{%- endif %}
    hide_boot_arguments
}

print_answers() {
{%- if params["network-hook"] %}
    if grep -q '^ *source *= *.from-dhcp' /muster-answer.toml; then read_lease; fi
{%- elif not params.network %}
    read_lease
    write_lease
{%- endif %}
{%- if params["install-layout-hook"] and not params["install-disk"] and not params["install-storage"] %}
    cat /muster-answer.toml
{%- else %}
    disks=$(muster_disks) || exit 1
    set -- $disks
    first=${1#/dev/} second=${2:+${2#/dev/}}
    sed "/^\[disk-setup\]/,\$ { s|MUSTER_DISK1|$first|; s|MUSTER_DISK2|$second|; }" /muster-answer.toml
{%- endif %}
}

set_up_system() {
    proxmox-chroot prepare || fail "The new system could not be mounted."
{%- if params["ca-certificates"] %}
    muster_trust_certificates /target chroot /target || fail "The CA certificates could not be added."
{%- endif %}
{%- if params.repositories %}
    muster_apt_repositories /target || fail "The repositories could not be added."
{%- endif %}
    muster_host_keys /target
{%- if params["install-agent"] %}
    muster_agent chroot /target || exit 1
{%- endif %}
{%- if params["install-late"] %}
    muster_late /target chroot /target || exit 1
{%- endif %}
    variables=/target/sys/firmware/efi/efivars
    [ ! -d $variables ] || mount -t efivarfs efivarfs $variables
    muster_boot_order chroot /target
    [ ! -d $variables ] || umount $variables
    proxmox-chroot cleanup || fail "The new system could not be unmounted."
}

run_installer() {
    [ ! -e $muster_failed ] || exit 1
    muster_confirm_install || exit 1
    proxmox-auto-installer || fail "Proxmox's installer has failed:
$(tail -n 15 /tmp/auto_installer.log | muster_redact)"
    set_up_system
    sync
    muster_report "done" "$(cat $muster_notes 2>/dev/null)"
}

case $1 in
    prepare) prepare ;;
    answers) print_answers ;;
    install) run_installer ;;
esac

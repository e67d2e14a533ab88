{% set links %}{% include "debian/installer-links" %}{% endset -%}
{% include "debian/sources.sh" %}
# fetch FILE…: fetches files of this machine from any node.
fetch() {
    for pause in 0 2 8 20 30 60; do
        sleep $pause
        for url in{% for url in machine.urls %} {{ url | shell }}{% endfor %}; do
            while wget -q -t 1 -T 20 --no-proxy -O "$files/$1" "$url/t/{{ machine.token }}/$1"; do
                shift
                [ $# -gt 0 ] || return 0
            done
        done
    done
    fail "No node gave the file $1."
}

# plan STAGE PATH: has the installer run a stage, as one of its own scripts.
plan() {
    mkdir -p "${2%/*}"
    printf '#!/bin/sh\nexec sh %s %s\n' $self "$1" >"$2"
    chmod +x "$2"
}

# Replaces each @MAC@ in the network settings by the name of that card.
name_cards() {
    for card in /sys/class/net/*; do
        {%- if links %}
        # A bond, its members and its VLANs all show the same MAC.
        [ -e "$card/device" ] || continue
        mac=$(cat "$card/bonding_slave/perm_hwaddr" 2>/dev/null || cat "$card/address")
        sed -i "s/@$mac@/${card##*/}/g" $files/interfaces
        {%- else %}
        sed -i "s/@$(cat "$card/address")@/${card##*/}/g" $files/interfaces
        {%- endif %}
    done
    unknown=$(sed -n 's/.*@\([0-9a-f:]\{17\}\)@.*/\1/p' $files/interfaces | sort -u)
    {%- if params.network and not params["network-hook"] %}
    {#- The installer has no IPoIB, so it does not see InfiniBand ports. #}
    {%- set infiniband %}{% include "common/infiniband" %}{% endset %}
    {%- for id, card in params.network.ethernets %}{% if not card.match.macaddress and id not in infiniband | from_yaml %}
    [ -e /sys/class/net/{{ card.match.name | shell }} ] || unknown="$unknown "{{ card.match.name | shell }}
    {%- endif %}{% endfor %}
    {%- endif %}
    [ -z "$unknown" ] || fail "The network settings name a card that the installer does not find: $unknown. Nothing was erased.
$(grep . /sys/class/net/*/address | sed 's,/sys/class/net/,,; s,/address:, ,')"
}

{% if links -%}
{% set domain %}{% include "common/domain" %}{% endset -%}
# netcfg is turned off, and would otherwise pass these on.
set_domain_and_ntp_servers() {
    domain={% if domain %}{{ domain | shell }}{% else %}$(cat /tmp/domain_name 2>/dev/null || true){% endif %}
    name=$(cat /etc/hostname)
    [ -z "$domain" ] || sed -i "/^127.0.1.1/c127.0.1.1 $name.$domain $name" /etc/hosts
    [ ! -s /tmp/dhcp-ntp-servers ] || debconf-set netcfg/dhcp_ntp_servers "$(cat /tmp/dhcp-ntp-servers)"
}

{% endif -%}
stage_start() {
    mkdir -p $files
    fetch preseed.cfg interfaces late.sh
    name_cards
    {%- if links %}
    set_domain_and_ntp_servers
    {%- endif %}
    configure_wget
    watch_for_failures
    . /lib/preseed/preseed.sh
    early=$(debconf-get preseed/early_command)
    (preseed_location file://$files/preseed.cfg) || fail "The installer cannot read the preseed file."
    [ "$(debconf-get preseed/early_command)" = "$early" ] || preseed_command preseed/early_command
    plan disks /lib/partman/init.d/00muster
    plan other_disks /lib/partman/init.d/51muster
    plan proxy /usr/lib/base-installer.d/90muster
    plan sources /usr/lib/post-base-installer.d/90muster
    plan efi_packages /usr/lib/pre-pkgsel.d/90muster
    plan system /usr/lib/finish-install.d/08muster
    plan done /usr/lib/finish-install.d/96muster
    mirror=mirror/$(debconf-get mirror/protocol)
    mirror=$(debconf-get "$mirror/hostname")$(debconf-get "$mirror/directory")
    echo "$(debconf-get mirror/protocol)://${mirror##*@}" >$files/mirror
    muster_report "" "The installer of Debian $(cat /etc/default-release) has started on $(uname -m), with the mirror $mirror" || true
}

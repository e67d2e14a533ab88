{% set keys %}{% include "common/keys" %}{% endset -%}
{% set user = params["admin-user"] | default(value="root") -%}
{% set packages = params.packages | default(value=[]) -%}
{% set clocks = [name for name in packages if name in ["chrony", "ntp", "ntpsec", "openntpd"]] -%}
{% set infiniband %}{% include "common/infiniband" %}{% endset -%}
{% set infiniband = infiniband | from_yaml -%}
{% include "common/boot-order.sh" %}
# The installer would stop at a source of updates that it cannot reach, as at a site with only its own mirror.
stage_sources() {
    protocol=$(debconf-get mirror/protocol) suite=$(debconf-get mirror/codename) reached=
    proxy=$(debconf-get mirror/http/proxy)
    for service in $(debconf-get apt-setup/services-select | tr , ' '); do
        url=$protocol://$(debconf-get "mirror/$protocol/hostname")$(debconf-get "mirror/$protocol/directory")
        [ "$service" != security ] || url=http://$(debconf-get apt-setup/security_host)/debian-security
        if http_proxy=$proxy https_proxy=$proxy wget -q -t 2 -T 20 -O /dev/null "$url/dists/$suite-$service/InRelease"; then
            reached=${reached:+$reached, }$service
        else
            echo "Its apt sources lack $suite-$service, because $url did not serve it." >>$files/notes
        fi
    done
    answer apt-setup/services-select "$reached"
    muster_report "" "The base system is on the disk" || true
}

# Secure Boot starts only the signed GRUB, and efibootmgr sets the boot order. The installer takes both as recommended
# packages, and a hook may turn those off.
stage_efi_packages() {
    # If told to ignore UEFI, the installer purges the signed GRUB. That fails, because the package is protected.
    [ -d /sys/firmware/efi ] && [ ! -e /var/lib/partman/ignore_uefi ] || return 0
    wanted="grub-efi-$(udpkg --print-architecture)-signed efibootmgr"
    apt-install --no-recommends $wanted && return 0
    {%- if params["secure-boot"] %}
    fail "Param secure-boot needs these packages, and the installer cannot get them from the mirror: $wanted."
    {%- else %}
    echo "It cannot start under Secure Boot, because the installer did not get these packages: $wanted." >>$files/notes
    {%- endif %}
}

# write PATH TEXT: adds to a file of the new system.
write() {
    mkdir -p "/target${1%/*}" && printf '%s\n' "$2" >>"/target$1" || fail "Cannot write $1."
}

# The installer's own step refuses common names such as admin.
set_login() {
    user={{ user | shell }} home={{ "/root" if user == "root" else "/home/" ~ user }}
    {%- if user != "root" %}
    must chroot /target groupadd --force "$user"
    must chroot /target useradd --create-home --shell /bin/bash --gid "$user" --groups sudo "$user"
    {%- if params["admin-password-hash"] %}
    chroot /target usermod --password {{ params["admin-password-hash"] | shell }} "$user" || fail "Cannot set the password of $user."
    {%- else %}
    write /etc/sudoers.d/muster "$user ALL=(ALL:ALL) NOPASSWD: ALL"
    must chmod 440 /target/etc/sudoers.d/muster
    {%- endif %}
    {%- endif %}
    {%- if keys %}
    write $home/.ssh/authorized_keys {{ keys | shell }}
    must chmod -R go= /target$home/.ssh
    must chroot /target chown -R "$user:" $home/.ssh
    {%- endif %}
}

# Without resolvconf nothing reads the dns- lines of the network settings. Both DHCP clients are told to keep them.
set_resolver() {
    servers=$(sed -n 's/^[[:space:]]*dns-nameservers //p' $files/interfaces)
    search=$(sed -n 's/^[[:space:]]*dns-search //p' $files/interfaces)
    [ -n "$servers$search" ] && [ ! -L /target/etc/resolv.conf ] || return 0
    [ -n "$servers" ] || servers=$(sed -n 's/^nameserver //p' /etc/resolv.conf)
    {
        for server in $servers; do echo "nameserver $server"; done
        [ -z "$search" ] || echo search $search
    } >/target/etc/resolv.conf
    [ ! -e /target/etc/dhcpcd.conf ] || write /etc/dhcpcd.conf 'nohook resolv.conf'
    [ ! -e /target/etc/dhcp/dhclient.conf ] || write /etc/dhcp/dhclient-enter-hooks.d/muster 'make_resolv_conf() { :; }'
}

# unasked COMMAND…: runs it in the new system. It is cut off from the installer's debconf, so no package can ask.
unasked() { in-target sh -c 'DEBIAN_FRONTEND=noninteractive "$@" </dev/null 3>&-' sh "$@"; }

# with_efi_variables COMMAND…: runs it in the new system. The in-target of Debian 12 does not mount these variables.
with_efi_variables() {
    in-target --pass-stdout sh -c 'place=/sys/firmware/efi/efivars own=
        mountpoint -q $place || { mount -t efivarfs efivarfs $place && own=yes; }
        "$@"; status=$?
        [ -z "$own" ] || umount $place
        exit $status' sh "$@"
}

run_late_script() {
    must cp $files/late.sh /target/root/install-late
    must chmod 700 /target/root/install-late
    unasked /root/install-late || fail "The script of param install-late ended with status $?."
    rm -f /target/root/install-late
}

{% if infiniband -%}
{% set script %}{% include "common/infiniband.sh" %}{% endset -%}
write_infiniband() {
    (cd /target && sh -ec {{ script | trim | shell }}) || fail "Cannot write the settings of InfiniBand."
}

{% endif -%}
stage_system() {
    {%- if params["install-passphrase"] and params["install-layout-hook"] %}
    grep -q '^[^#]' /target/etc/crypttab || fail "Param install-passphrase is set, but the layout of install-layout-hook encrypts nothing."
    {%- endif %}
    add_repositories
    must unasked apt-get -q -y install openssh-server
    {%- if not clocks %} systemd-timesyncd{% endif %}
    {%- if user != "root" %} sudo{% endif %}
    {%- if params.keyboard %} console-setup{% endif %}
    {%- for name in packages %} {{ name | shell }}{% endfor %}
    set_login
    {%- if params.keyboard %}
    must sed -i 's/^XKBLAYOUT=.*/XKBLAYOUT="{{ params.keyboard }}"/' /target/etc/default/keyboard
    {%- endif %}
    {%- if params.locale | default(value="") == "C.UTF-8" %}
    must chroot /target update-locale LANG=C.UTF-8 LANGUAGE
    {%- endif %}
    {%- if params["ntp-servers"] and clocks %}
    clock={{ "/etc/chrony/chrony.conf" if "chrony" in clocks else ("/etc/openntpd/ntpd.conf" if "openntpd" in clocks else "/etc/ntpsec/ntp.conf") }}
    must sed -i 's/^\(pool\|servers\|tos minclock\) /# &/' /target$clock
    {%- for server in params["ntp-servers"] %}
    write $clock {{ ("server " ~ server) | shell }}
    {%- endfor %}
    {%- elif params["ntp-servers"] %}
    write /etc/systemd/timesyncd.conf.d/muster.conf {{ ("[Time]\nNTP=" ~ (params["ntp-servers"] | join(sep=" "))) | shell }}
    {%- endif %}
    {%- if params["install-layout"] | default(value="") == "raid1" and not params["install-layout-hook"] %}
    copy_loader
    {%- endif %}
    {%- set arguments %}{% include "common/kernel-args" %}{% endset %}
    {%- if '"' in arguments %}
    {%- set keep %}{% include "common/keep-args.sh" %}{% endset %}
    must unasked sh -ec {{ keep | trim | shell }}
    {%- endif %}
    muster_notes=$files/notes
    muster_boot_order with_efi_variables
    [ ! -s $files/interfaces ] || must cp $files/interfaces /target/etc/network/interfaces
    {%- set own_address %}{% include "common/own-address" %}{% endset %}
    {%- if own_address %}
    [ ! -e /target/etc/hosts ] || must sed -i 's/^127\.0\.1\.1\([[:space:]]\)/{{ own_address }}\1/' /target/etc/hosts
    {%- endif %}
    {%- if infiniband %}
    write_infiniband
    {%- endif %}
    muster_host_keys /target
    {%- if params["install-agent"] and agent is defined %}
    unasked sh -c {{ agent.install | shell }} || fail "The agent of param install-agent could not be installed: status $?."
    {%- endif %}
    [ ! -s $files/late.sh ] || run_late_script
    # Last, because the new name servers may be out of reach until the restart.
    set_resolver
}

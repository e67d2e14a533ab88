{#- Runs in the initrd of deploy/media/diskless.sh. Its token is one that only root on the machine has. -#}
{%- set sha256 = medium.sha256["root.squashfs"] or "" -%}
{%- set report = "diskless-boot?bootenv=" ~ machine.bootenv ~ "&medium=" ~ medium.name ~ "&sha256=" ~ sha256 -%}
# shellcheck shell=dash disable=SC2154 # The initrd sets $image.
{% include "image/first-boot.sh" %}
# fail REASON: reports that another boot would fail as well. A later one may get another medium.
fail() {
    echo "MUSTER-FAILED $1"
    for url in{% for url in machine.urls %} {{ url | shell }}{% endfor %}; do
        /sbin/curl -fgsS -m 20 -o /dev/null -H {{ ("Authorization: Bearer " ~ machine.token) | shell }} --data-raw "$1" \
            "$url/"{{ report | shell }}"&status=failed" && break
    done
    sleep 600
    reboot -f
}

before_loading() {
    [ "${image#*\?sha256=}" = {{ sha256 | shell }} ] || again "the medium has changed during this boot"
    # systemd, cloud-init and an SSH server need this much beside the image.
    needed=$(({{ medium.facts.diskless_mib | int }} + 384))
    free=$(($(sed -n 's/^MemAvailable: *\([0-9]*\).*/\1/p' /proc/meminfo) / 1024))
    [ $free -ge $needed ] ||
        fail "too little memory: medium "{{ medium.name | shell }}" needs $needed MiB, and $free MiB are free; add memory, or use a smaller image"
    mkdir seed
    download meta-data seed/meta-data
    download user-data seed/user-data
    download {{ "" if params.network or params["network-hook"] else "var/lib/cloud/seed/nocloud/" }}network-config seed/network-config
    download host-key host-key
}

keep_off_disks() {
    {%- if not medium.facts.network_by %}
    # Older media still have the builder's disks. File systems of other hosts stay.
    [ ! -f /target/etc/fstab ] || sed -i -E '/^[[:space:]]*(\/[^/]|(PART)?(UUID|LABEL)=)/d' /target/etc/fstab
    {%- endif %}
    rm -f /target/etc/crypttab /target/.autorelabel
    # These rules would start RAIDs and volume groups, which can write.
    mkdir -p /target/etc/udev/rules.d
    for rules in 64-md-raid-assembly 65-md-incremental 69-lvm 69-lvm-metad 69-dm-lvm 69-dm-lvm-metad; do
        ln -sf /dev/null "/target/etc/udev/rules.d/$rules.rules"
    done
}

keep_identity() {
    echo {{ machine.uuid | replace(from="-", to="") }} >/target/etc/machine-id
    rm -f /target/var/lib/dbus/machine-id /target/etc/hostname
    {%- set host %}{% include "common/hostname" %}{% endset %}
    echo {{ host | shell }} >/target/etc/hostname
    mkdir -p /target/etc/ssh
    cp host-key /target/etc/ssh/ssh_host_ed25519_key
    chmod 600 /target/etc/ssh/ssh_host_ed25519_key
    printf '%s\n' 'ssh_deletekeys: false' 'ssh_genkeytypes: [ed25519]' >>/target/etc/cloud/cloud.cfg.d/99_zz_muster.cfg
}

# The kernel's line has the network of this initrd, which must not become that of the OS.
forget_network() {
    ln -sf /dev/null "$units/systemd-network-generator.service"
    renamed=$(arguments ifname | cut -d : -f 1 | xargs)
    mkdir -p /target/etc/systemd/network
    [ -z "$renamed" ] || printf '%s\n' '[Match]' "OriginalName=$renamed" '[Link]' 'NamePolicy=kernel database onboard slot path' \
        >/target/etc/systemd/network/98-muster.link
}

# add_unit NAME TARGET: the text is on the standard input.
add_unit() {
    mkdir -p "$units/$2.wants"
    cat >"$units/$1"
    ln -sf "../$1" "$units/$2.wants/$1"
}

close_low_ports() {
    {%- set text %}{% include "diskless/low-ports.service" %}{% endset %}
    {%- set text = text | trim %}
    {% include "common/print" %} | add_unit muster-low-ports.service sysinit.target
}

add_report() {
    mkdir -p /target/etc/muster
    {%- set text %}{% include "diskless/report-script" %}{% endset %}
    {%- set text = text | trim %}
    # shellcheck disable=SC2016 # The OS expands these.
    {% include "common/print" %} >/target/etc/muster/diskless-boot
    chmod 700 /target/etc/muster/diskless-boot
    {%- set text %}{% include "diskless/report.service" %}{% endset %}
    {%- set text = text | trim %}
    {% include "common/print" %} | add_unit muster-diskless.service multi-user.target
}

before_starting() {
    (
        set -e
        units=/target/etc/systemd/system
        mkdir -p $units
        leave_container
        configure_cloud_init
        keep_off_disks
        keep_identity
        forget_network
        close_low_ports
        add_report
    )
    # shellcheck disable=SC2181 # In a condition, `set -e` would have no effect.
    [ $? = 0 ] || fail "the OS could not be set up; its console shows why"
}

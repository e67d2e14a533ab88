# Chooses what sets up the network, enables it, and has cloud-init write for it. repair.sh sources this file.
# shellcheck disable=SC2154 # Shares variables with repair.sh.

unit_of() {
    case $1 in
        network-manager) echo NetworkManager.service ;;
        ifupdown) echo networking.service ;;
        networkd) echo systemd-networkd.service ;;
    esac
}

has_renderer() { exists /usr/lib/python3*/*-packages/cloudinit/net/"$1".py; }

# can_use SERVICE: whether the image has it. In the RHEL family, NetworkManager also reads what older versions of cloud-init write.
can_use() {
    exists "/usr/lib/systemd/system/$(unit_of "$1")" "/lib/systemd/system/$(unit_of "$1")" || return 1
    case $1 in
        network-manager) [ "$family" = el ] || has_renderer network_manager ;;
        networkd) has_renderer networkd ;;
    esac
}

is_unmasked() { ! is_masked "$1"; }

# Prints the service that the image has enabled, or else one that it has not masked, or else any.
choose_service() {
    local test service
    for test in is_enabled is_unmasked true; do
        for service in network-manager ifupdown networkd; do
            if can_use $service && $test "$(unit_of $service)"; then echo $service && return; fi
        done
    done
}

# Prints the service for which netplan writes. The file whose name sorts last decides.
netplan_backend() {
    local file
    for file in /usr/lib/netplan/*.yaml /etc/netplan/*.yaml; do
        [ ! -f "$file" ] || sed -En "s,^[^#]*renderer:[ \"']*(NetworkManager|networkd).*,${file##*/} \1,p" "$file" | head -n 1
    done | sort | awk 'END { print $NF == "NetworkManager" ? "network-manager" : "networkd" }'
}

# use_renderers NAME…: cloud-init would otherwise take the first whose programs are installed, even if nothing starts them.
use_renderers() {
    mkdir -p /etc/cloud/cloud.cfg.d
    echo "system_info: {network: {renderers: [$(echo "$*" | sed 's/ /, /g')]}}" >/etc/cloud/cloud.cfg.d/zz-muster-renderers.cfg
}

# cloud-init writes into interfaces.d, and only if the main file exists.
include_interfaces() {
    ! grep -Eqs '^[[:space:]]*source(-directory)?[[:space:]].*interfaces\.d/?\*?[[:space:]]*$' /etc/network/interfaces || return 0
    mkdir -p /etc/network/interfaces.d
    rewrite /etc/network/interfaces sed -E 's,^(source .*interfaces\.d/\*)\.cfg,\1,' ||
        printf '\nsource /etc/network/interfaces.d/*\n' >>/etc/network/interfaces
    repaired "made /etc/network/interfaces read interfaces.d"
}

forget_network() {
    local file
    remove "the network of the builder" /etc/netplan/50-cloud-init.yaml /etc/network/interfaces.d/50-cloud-init* \
        /etc/NetworkManager/system-connections/cloud-init-* /etc/systemd/network/10-cloud-init-* /etc/udev/rules.d/70-persistent-net.rules
    for file in /etc/sysconfig/network-scripts/ifcfg-*; do
        ! grep -qs '^# Created by cloud-init' "$file" || remove "the network of the builder" "$file"
    done
}

# systemd-networkd gives its name servers only to systemd-resolved. Without that, the builder's /etc/resolv.conf would stay.
add_resolver() {
    mkdir -p /etc/muster
    cat >/etc/muster/resolver <<'SCRIPT'
# Writes the name servers of systemd-networkd to /etc/resolv.conf, if it has any.
servers=$(sed -n 's/^DNS=//p' /run/systemd/netif/state)
[ -n "$servers" ] || exit 0
{ printf 'nameserver %s\n' $servers && sed -n 's/^DOMAINS=\(.\)/search \1/p' /run/systemd/netif/state; } >/etc/resolv.conf.new
mv /etc/resolv.conf.new /etc/resolv.conf
SCRIPT
    printf '%s\n' '[Unit]' 'Description=Write /etc/resolv.conf' DefaultDependencies=no StartLimitIntervalSec=0 \
        After=systemd-remount-fs.service '[Service]' Type=oneshot 'ExecStart=/bin/sh /etc/muster/resolver' >"$units/muster-resolver.service"
    printf '%s\n' '[Unit]' 'Description=Watch the name servers of systemd-networkd' DefaultDependencies=no \
        Before=systemd-networkd.service '[Path]' PathChanged=/run/systemd/netif/state '[Install]' WantedBy=sysinit.target \
        >"$units/muster-resolver.path"
    link_unit muster-resolver.path
    repaired "added a unit that writes /etc/resolv.conf, because systemd-resolved is not enabled"
}

repair_network() {
    local service
    forget_network
    if exists /usr/sbin/netplan /sbin/netplan /usr/bin/netplan; then
        service=$(netplan_backend)
        fact network_by netplan
        use_renderers netplan
    else
        service=$(choose_service)
        fact network_by "$service"
        case $service in
            network-manager) if has_renderer network_manager; then use_renderers sysconfig network-manager; else use_renderers sysconfig; fi ;;
            networkd) use_renderers networkd ;;
            ifupdown) use_renderers eni && include_interfaces ;;
            *)
                fault "has nothing with which cloud-init can set up the network; install netplan.io, or NetworkManager in the RHEL family"
                return
                ;;
        esac
    fi
    enable_unit "$(unit_of "$service")"
    [ "$service" != networkd ] || is_enabled systemd-resolved.service || add_resolver
    has_unit "$(unit_of "$service")" ||
        fault "has netplan, but not $(unit_of "$service"), for which netplan writes; install that, or set another \`renderer\` in /etc/netplan"
}

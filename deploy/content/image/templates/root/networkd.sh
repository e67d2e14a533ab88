{#- The installer's network as files of systemd-networkd, whose generator reads only the real kernel line, and drops the
    options of a bond. The functions work in the current folder, and need those of network-arguments.sh. -#}
# add_section FILE SECTION KEY=VALUE…: leaves out the keys without a value.
add_section() (
    file=00-muster-$1 section=$2
    shift 2
    printf '%s\n' "[$section]" "$@" | sed '/=$/d' >>"$file"
)

# match_link NAME: begins the file of a link. NICs have other names in the OS, so it goes by their MACs.
match_link() (
    [ ! -e "00-muster-$1.network" ] || exit 0
    if [ -e "00-muster-$1.netdev" ]; then
        add_section "$1.network" Match "Name=$1"
        exit
    fi
    mac=$({ arguments ifname | sed -n "s/^$1://p"; cat "/sys/class/net/$1/bonding_slave/perm_hwaddr" "/sys/class/net/$1/address"; } 2>/dev/null | sed -n 1p)
    add_section "$1.network" Match "PermanentMACAddress=$mac" "Name=$([ -n "$mac" ] || echo "$1")"
)

# The kernel also takes numbers for most options, so their values come from the installer's running bond.
networkd_bond() (
    bond=${1%%:*} options=$(field 3 "$1" | tr , '\n')
    add_section "$bond.netdev" NetDev "Name=$bond" Kind=bond MACAddress=none "MTUBytes=$(field 4 "$1")"
    add_section "$bond.link" Match "OriginalName=$bond"
    add_section "$bond.link" Link MACAddressPolicy=none
    for row in mode:Mode: miimon:MIIMonitorSec:ms updelay:UpDelaySec:ms downdelay:DownDelaySec:ms lacp_rate:LACPTransmitRate: \
        xmit_hash_policy:TransmitHashPolicy: num_grat_arp:GratuitousARP: min_links:MinLinks: ad_select:AdSelect: \
        fail_over_mac:FailOverMACPolicy: primary_reselect:PrimaryReselectPolicy: arp_interval:ARPIntervalSec:ms \
        arp_ip_target:ARPIPTargets: arp_validate:ARPValidate:; do
        echo "$options" | grep -q "^${row%%:*}=" || continue
        add_section "$bond.netdev" Bond "$(field 2 $row)=$(sed 's/ [0-9]*$//' "/sys/class/net/$bond/bonding/${row%%:*}")${row##*:}"
    done
    match_link "$bond"
    for member in $(field 2 "$1" | tr , ' '); do
        match_link "$member"
        add_section "$member.network" Network "Bond=$bond" "PrimarySlave=$(echo "$options" | sed -n "s/^primary=$member\$/yes/p")"
        add_section "$member.network" Link RequiredForOnline=no
    done
)

networkd_vlan() (
    vlan=${1%%:*} parent=${1#*:}
    add_section "$vlan.netdev" NetDev "Name=$vlan" Kind=vlan
    add_section "$vlan.netdev" VLAN "Id=$(echo "${vlan##*[!0-9]}" | sed 's/^0*//')"
    match_link "$parent"
    add_section "$parent.network" Network "VLAN=$vlan" LinkLocalAddressing=no IPv6AcceptRA=no
    add_section "$parent.network" Link RequiredForOnline=no
)

# prefix_length NETMASK|LENGTH
prefix_length() (
    case $1 in *.*) ;; *) echo "$1" && exit ;; esac
    length=0
    for byte in $(echo "$1" | tr . ' '); do
        while [ "$byte" != 0 ]; do length=$((length + 1)) byte=$((byte * 2 % 256)); done
    done
    echo $length
)

# networkd_method NAME METHOD. Like the installer, it takes the address that DHCPv6 has given to the firmware.
# shellcheck disable=SC2154 # network-arguments.sh sets these.
networkd_method() {
    case $2 in
        none) return 0 ;;
        dhcp) add_section "$1.network" Network DHCP=ipv4 ;;
        dhcp6) add_section "$1.network" Network "Address=$ipv6" ;;
    esac
    add_section "$1.network" Network LinkLocalAddressing=ipv6 IPv6AcceptRA=yes
    add_section "$1.network" DHCPv4 ClientIdentifier=mac UseHostname=no
    add_section "$1.network" IPv6AcceptRA DHCPv6Client=no "UseAutonomousPrefix=${ipv6:+no}"
    add_section "$1.network" Link RequiredForOnline=yes
}

# networkd_route NET/LENGTH:[GATEWAY][:DEVICE]. The gateway may be outside the subnet.
# shellcheck disable=SC2154 # network-arguments.sh sets these.
networkd_route() (
    gateway=$(field 2 "$1") link=$(field 3 "$1")
    add_section "${link:-$ip_device}.network" Route "Destination=$(field 1 "$1")" "Gateway=$gateway" "GatewayOnLink=${gateway:+yes}"
)

# shellcheck disable=SC2154 # network-arguments.sh sets these.
networkd_address() {
    parse_ip "$1"
    mac=$(field 2- "$ip_link")
    match_link "$ip_device"
    add_section "$ip_device.network" Link "MTUBytes=${ip_link%%:*}" "MACAddress=$mac"
    [ ! -e "00-muster-$ip_device.netdev" ] || add_section "$ip_device.netdev" NetDev "MACAddress=$mac"
    networkd_method "$ip_device" "$ip_method"
    [ "$ip_method" = static ] || return 0
    add_section "$ip_device.network" Network "Address=$(field 1 "$1")/$(prefix_length "$(field 4 "$1")")"
    [ -z "$(field 3 "$1")" ] || networkd_route ":[$(field 3 "$1")]"
}

# write_networkd_files FOLDER
# shellcheck disable=SC2154 # network-arguments.sh sets these.
write_networkd_files() (
    network=$(muster_unlock_network | tr ' ' '\n')
    argument() { echo "$network" | sed -n "s/^$1=//p" | sed -n 1p; }
    . ./network-arguments.sh
    arguments() { echo "$network" | sed -n "s/^$1=//p"; }
    mkdir "$1"
    cd "$1" || exit
    parse_ip "$(arguments ip | tail -n 1)"
    if [ -z "$ip_device" ]; then
        add_section boot.network Match Type=ether "PermanentMACAddress=$(argument BOOTIF | cut -c 4- | tr - :)"
        networkd_method boot "dhcp${ipv6:+6}"
    else
        for value in $(arguments bond); do networkd_bond "$value"; done
        for value in $(arguments vlan); do networkd_vlan "$value"; done
        for value in $(arguments ip); do networkd_address "$value"; done
        for value in $(arguments rd.route); do networkd_route "$value"; done
    fi
    # dracut would run DHCP on all other NICs, and wait for them.
    printf '%s\n' '[Match]' 'Name=*' '[Link]' Unmanaged=yes >01-muster-others.network
)

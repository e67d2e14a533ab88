# Part of the initrds of installer.sh, rescue.sh and discovery.sh: sets up IPv6, a bond, a tagged VLAN or a static
# address. The kernel arguments are a subset of those in dracut.cmdline(7), with IPv6 addresses in brackets:
#
#   ifname=NAME:MAC
#   bond=NAME:NIC,NIC[:OPTION=VALUE,…[:MTU]]
#   vlan=NAME:PARENT                  NAME ends in the VLAN's id, as vlan20 and bond0.20 do
#   ip=DEVICE:dhcp|dhcp6|none[:[MTU][:MAC]]
#   ip=ADDRESS::[GATEWAY]:NETMASK::DEVICE:none[:[MTU][:MAC]]
#   rd.route=NET/LENGTH:[GATEWAY][:DEVICE]
#
# Debian's busybox has no DHCPv6 client, so one more argument has the address that DHCPv6 gave to the firmware:
#
#   muster.ipv6=ADDRESS/LENGTH        for ip=DEVICE:dhcp6, or else for the boot NIC, in place of DHCPv4
#
# Routes for this address come from router advertisements.
# shellcheck shell=dash disable=SC2034 # The inits read $card.

# How long a NIC may take to appear, and a link to come up. LACP can need 30 s.
NIC_SECS=10
LINK_SECS=60

ipv6=$(argument muster.ipv6)

# arguments NAME: prints the values of all kernel arguments with this name.
arguments() { tr ' ' '\n' </proc/cmdline | sed -n "s/^$1=//p"; }

# field LIST TEXT: prints these fields of an argument's value. An IPv6 address is one field, and loses its brackets.
field() {
    echo "$2" | sed -e :again -e 's/\(\[[^]:]*\):/\1;/' -e 't again' | cut -s -d : -f "$1" | tr ';' : | tr -d '[]'
}

# within SECONDS COMMAND…: repeats a command until it succeeds.
within() {
    local left="$1"
    shift
    until "$@"; do
        [ "$left" -gt 0 ] || return 1
        left=$((left - 1))
        sleep 1
    done
}

# each_argument NAME FUNCTION: calls the function with the value of each such argument.
each_argument() {
    local value
    for value in $(arguments "$1"); do
        "$2" "$value" || { echo "MUSTER-FAILED cannot apply the kernel argument $1=$value"; return 1; }
    done
}

find_mac() { grep -lixF "$1" /sys/class/net/*/address; }

rename_nic() {
    local mac path
    mac=$(field 2- "$1")
    if ! path=$(within $NIC_SECS find_mac "$mac"); then
        echo "MUSTER-CARD no NIC has the MAC $mac; this machine has: $(cat /sys/class/net/*/device/net/*/address | xargs)"
        # A bond works with its other members.
        return 0
    fi
    ip link set "$(echo "$path" | head -n 1 | cut -d / -f 5)" name "${1%%:*}"
}

# The ip of busybox cannot configure bonds, so this uses sysfs.
add_bond() {
    local name="${1%%:*}" options option member mtu
    local settings="/sys/class/net/$name/bonding"
    modprobe bonding max_bonds=0 && echo "+$name" >/sys/class/net/bonding_masters || return 1
    # The mode decides which other options are valid. Like other OSes, go on without one that the kernel rejects.
    options=$(field 3 "$1" | tr , '\n')
    for option in $(echo "$options" | grep ^mode=); do
        echo "${option#*=}" >"$settings/mode" || return 1
    done
    for option in $(echo "$options" | grep -v ^mode=); do
        echo "${option#*=}" >"$settings/${option%%=*}" || echo "MUSTER-CARD $name ignores the option $option"
    done
    for member in $(field 2 "$1" | tr , ' '); do
        echo "+$member" >"$settings/slaves" || echo "MUSTER-CARD $name lacks its member $member"
    done
    mtu=$(field 4 "$1")
    grep -q . "$settings/slaves" && set_link "$name" "$mtu:"
}

# set_link DEVICE MTU:MAC: both may be empty.
set_link() {
    local mtu="${2%%:*}" mac
    mac=$(field 2- "$2")
    [ -z "$mtu" ] || ip link set "$1" mtu "$mtu" || return 1
    [ -z "$mac" ] || ip link set "$1" address "$mac"
}

# parse_ip VALUE: sets $ip_device, $ip_method and $ip_link, which is MTU:MAC.
parse_ip() {
    case $(field 2 "$1") in
        dhcp | dhcp6 | none) ip_device=${1%%:*} ip_method=$(field 2 "$1") ip_link=$(field 3- "$1") ;;
        *) ip_device=$(field 6 "$1") ip_method=$(field 7 "$1") ip_link=$(field 8- "$1") ;;
    esac
    case $ip_method:$1 in none:[0-9]*.*.*.*:* | off:[0-9]* | none:\[* | off:\[*) ip_method=static ;; esac
    # The long form may end with DNS servers instead.
    case $ip_link in *.*) ip_link= ;; esac
    case $1 in *:none:\[* | *:off:\[*) ip_link= ;; esac
}

# A VLAN inherits the MAC of its parent and cannot have a larger MTU, so the parent is set first.
set_link_unless_vlan() {
    parse_ip "$1"
    is_vlan "$ip_device" || set_link "$ip_device" "$ip_link"
}

is_vlan() { arguments vlan | cut -d : -f 1 | grep -xF "$1" >/dev/null; }

add_vlan() {
    local name="${1%%:*}" parent="${1#*:}" id
    id=$(echo "${name##*[!0-9]}" | sed 's/^0*//')
    modprobe 8021q && ip link set "$parent" up && ip link add link "$parent" name "$name" type vlan id "$id"
}

# link_up DEVICE: for an interface that is to get an address.
link_up() {
    [ -z "$ipv6" ] || echo 1 >"/proc/sys/net/ipv6/conf/$1/accept_ra"
    ip link set "$1" up || return 1
    within $LINK_SECS grep -qs 1 "/sys/class/net/$1/carrier" ||
        { echo "MUSTER-CARD $1 has no link; check the cables and the ports of the switch"; return 1; }
}

# set_address DEVICE ADDRESS/LENGTH
set_address() {
    ip addr add "$2" dev "$1" || return 1
    within $LINK_SECS is_usable "$1" "$2" || { echo "MUSTER-CARD another host has the address ${2%/*}"; return 1; }
    echo "MUSTER-ADDRESS ${2%/*} on $1"
}

# An IPv6 address is tentative for a second or two, and stays so if another host has it (RFC 4862 §5.4).
is_usable() { ! ip -o -6 addr show dev "$1" | grep -F " $2 " | grep -q tentative; }

add_address() {
    local gateway
    parse_ip "$1"
    ! is_vlan "$ip_device" || set_link "$ip_device" "$ip_link" || return 1
    if [ "$ip_method" = none ]; then
        ip link set "$ip_device" up
        return
    fi
    link_up "$ip_device" || return 1
    case $ip_method in
        dhcp)
            card=$ip_device
            udhcpc -i "$card" -s /etc/udhcpc -n -q -f -t $((LINK_SECS / 2)) -T 2
            ;;
        dhcp6) set_address "$ip_device" "$ipv6" ;;
        static)
            gateway=$(field 3 "$1")
            set_address "$ip_device" "$(field 1 "$1")/$(field 4 "$1")" || return 1
            [ -z "$gateway" ] || add_route "default:[$gateway]:$ip_device"
            ;;
        *) return 1 ;;
    esac
}

add_route() {
    local gateway device
    gateway=$(field 2 "$1") device=$(field 3 "$1")
    # The gateway may be outside the subnet.
    [ -z "$gateway" ] || [ -z "$device" ] || ip route replace "$gateway" dev "$device"
    ip route replace "$(field 1 "$1")" ${gateway:+via "$gateway"} ${device:+dev "$device"}
}

# boot_nic: prints the NIC in BOOTIF, or else the one whose MAC ends like the IPv6 address (RFC 4291, appendix A).
boot_nic() {
    local path groups
    find_mac "$(argument BOOTIF | cut -c 4- | tr - :)" | cut -d / -f 5 | grep -m 1 ^eth && return
    for path in /sys/class/net/eth*/address; do
        groups=$(sed -n 's/^..:..:\(..\):\(..\):\(..\):\(..\)$/0x\1ff 0xfe\2 0x\3\4/p' "$path" 2>/dev/null)
        case $ipv6 in *"$(echo "$groups" | xargs printf :%x:%x:%x)"/*) echo "$path" | cut -d / -f 5 && return ;; esac
    done
    return 1
}

has_route_to_a_node() {
    local host
    for host in $(argument muster.urls | tr , '\n' | sed -n 's,^http://\[\(.*\)\].*,\1,p'); do
        ! ip -6 route get "$host" >/dev/null 2>&1 || return 0
    done
    return 1
}

wait_for_route() {
    [ -z "$ipv6" ] || within $LINK_SECS has_route_to_a_node ||
        { echo "MUSTER-FAILED no route leads to a node; check that the router sends advertisements"; return 1; }
}

prepare_nics() {
    local settings
    load_drivers
    until_there /sys/class/net/eth0
    ip link set lo up
    # Nodes know a machine by its address. So SLAAC adds no other, and only `link_up` lets an interface take routes.
    [ -z "$ipv6" ] || for settings in /proc/sys/net/ipv6/conf/*; do
        echo 0 >"$settings/autoconf"
        echo 0 >"$settings/accept_ra"
    done
}

# connect_boot_nic: sets up the NIC that the machine has booted from. $card is then its name.
connect_boot_nic() {
    if [ -z "$ipv6" ]; then
        network_up
        return
    fi
    prepare_nics
    card=$(within $NIC_SECS boot_nic) || { echo "MUSTER-FAILED found no NIC with a driver for ${ipv6%/*}"; return 1; }
    link_up "$card" && set_address "$card" "$ipv6" && wait_for_route
}

# connect: sets up the network. $card is then the boot NIC or the interface that has a DHCP lease, if there is one.
connect() {
    parse_ip "$(arguments ip | tail -n 1)"
    # Beside BOOTIF, such arguments are meant for the installed OS.
    if [ -n "$(argument BOOTIF)" ] || [ -z "$ip_device" ]; then
        connect_boot_nic
        return
    fi
    card=
    prepare_nics
    each_argument ifname rename_nic &&
        each_argument bond add_bond &&
        each_argument ip set_link_unless_vlan &&
        each_argument vlan add_vlan &&
        each_argument ip add_address &&
        each_argument rd.route add_route &&
        wait_for_route
}

# Part of the initrds of installer.sh and rescue.sh: sets up a bond, a tagged VLAN or a static IPv4 address. The kernel
# arguments are a subset of those in dracut.cmdline(7):
#
#   ifname=NAME:MAC
#   bond=NAME:NIC,NIC[:OPTION=VALUE,…[:MTU]]
#   vlan=NAME:PARENT                  NAME ends in the VLAN's id, as vlan20 and bond0.20 do
#   ip=DEVICE:dhcp|none[:[MTU][:MAC]]
#   ip=ADDRESS::[GATEWAY]:NETMASK::DEVICE:none[:[MTU][:MAC]]
#   rd.route=NET/LENGTH:[GATEWAY][:DEVICE]
# shellcheck shell=dash disable=SC2034 # The inits read $card.

# How long a NIC may take to appear, and a link to come up. LACP can need 30 s.
NIC_SECS=10
LINK_SECS=60

# arguments NAME: prints the values of all kernel arguments with this name.
arguments() { tr ' ' '\n' </proc/cmdline | sed -n "s/^$1=//p"; }

# field LIST TEXT: prints these fields of an argument's value.
field() { echo "$2" | cut -s -d : -f "$1"; }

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
        dhcp | none) ip_device=${1%%:*} ip_method=$(field 2 "$1") ip_link=$(field 3- "$1") ;;
        *) ip_device=$(field 6 "$1") ip_method=$(field 7 "$1") ip_link=$(field 8- "$1") ;;
    esac
    case $ip_method:$1 in none:[0-9]*.*.*.*:* | off:[0-9]*) ip_method=static ;; esac
    # The long form may end with DNS servers instead.
    case $ip_link in *.*) ip_link= ;; esac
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

add_address() {
    local gateway
    parse_ip "$1"
    ! is_vlan "$ip_device" || set_link "$ip_device" "$ip_link" || return 1
    ip link set "$ip_device" up || return 1
    [ "$ip_method" != none ] || return 0
    within $LINK_SECS grep -qs 1 "/sys/class/net/$ip_device/carrier" ||
        { echo "MUSTER-CARD $ip_device has no link; check the cables and the ports of the switch"; return 1; }
    case $ip_method in
        dhcp)
            card=$ip_device
            udhcpc -i "$card" -s /etc/udhcpc -n -q -f -t $((LINK_SECS / 2)) -T 2
            ;;
        static)
            gateway=$(field 3 "$1")
            ip addr add "${1%%:*}/$(field 4 "$1")" dev "$ip_device" || return 1
            echo "MUSTER-ADDRESS ${1%%:*} on $ip_device"
            [ -z "$gateway" ] || add_route "default:$gateway:$ip_device"
            ;;
        *) return 1 ;;
    esac
}

add_route() {
    local gateway device
    gateway=$(field 2 "$1") device=$(field 3 "$1")
    # The gateway may be outside the subnet.
    [ -z "$gateway" ] || [ -z "$device" ] || ip route replace "$gateway" dev "$device"
    ip route replace "${1%%:*}" ${gateway:+via "$gateway"} ${device:+dev "$device"}
}

# connect: sets up the network. $card is then the interface that has a DHCP lease, if one has.
connect() {
    parse_ip "$(arguments ip | tail -n 1)"
    # Beside BOOTIF, such arguments are meant for the installed OS.
    if [ -n "$(argument BOOTIF)" ] || [ -z "$ip_device" ]; then
        network_up
        return
    fi
    card=
    load_drivers
    until_there /sys/class/net/eth0
    ip link set lo up
    each_argument ifname rename_nic &&
        each_argument bond add_bond &&
        each_argument ip set_link_unless_vlan &&
        each_argument vlan add_vlan &&
        each_argument ip add_address &&
        each_argument rd.route add_route
}

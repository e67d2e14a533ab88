{%- if (params["kubernetes-address"] is defined) == (params["kubernetes-balancer"] is defined) %}
{{ throw(message="set either param kubernetes-address or param kubernetes-balancer in the profile kubernetes-" ~ machine.labels.kubernetes) }}
{%- endif %}
shared={{ params["kubernetes-address"] | default(value="") | shell }}
balancer={{ params["kubernetes-balancer"] | default(value="") | shell }}
endpoint=${balancer:-$shared:6443}
pods={{ params["kubernetes-pods"] | shell }}
services={{ params["kubernetes-services"] | shell }}
pod_network={{ params["kubernetes-pod-network"] | shell }}
# These cannot change once the cluster is founded.
settings="$endpoint $pods $services $pod_network"

word_after() { awk -v word="$1" '{ for (n = 1; n < NF; n++) if ($n == word) { print $(n + 1); exit } }'; }

# The address of the Node. `route get` alone would give the shared address to the machine that holds it.
own_address() (
    chosen={{ params["kubernetes-node-address"] | default(value="") | shell }}
    [ -z "$chosen" ] || exec echo "$chosen"
    target=${shared:-$(getent ahostsv4 "${balancer%:*}" | awk '{ print $1; exit }')}
    [ -n "$target" ] || exit 0
    { ip -4 route show match "$target" scope link && ip -4 route get "$target"; } | word_after src
)
card_of() { ip -o -4 address show to "$1" | awk '{ print $2; exit }'; }

# link_route ADDRESS: prints the route to an address that this machine reaches without a router.
link_route() { ip -4 route show match "$1" scope link | awk '$1 != "default" { print; exit }'; }
network_of() { link_route "$1" | cut -d ' ' -f 1; }

# A former member has the bridge of its pods until it reboots. No other machine is behind such a bridge.
is_pod_bridge() {
    ip -o link show type bridge | grep -qF ": $1: " &&
        [ "$(ip -o link show master "$1" | wc -l)" = "$(ip -o link show master "$1" type veth | wc -l)" ]
}
# The networks that this machine shares with others.
attached_networks() {
    ip -4 route show scope link | while read -r network _ device _; do
        case $network in */*) is_pod_bridge "$device" || echo "$network" ;; esac
    done
}

number() { echo "$1" | awk -F . '{ printf "%.0f", (($1 * 256 + $2) * 256 + $3) * 256 + $4 }'; }
# is_in ADDRESS NETWORK
is_in() { [ $(($(number "$1") >> (32 - ${2#*/}))) = $(($(number "${2%/*}") >> (32 - ${2#*/}))) ]; }
overlap() { is_in "${1%/*}" "$2" || is_in "${2%/*}" "$1"; }

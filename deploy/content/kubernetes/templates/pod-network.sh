#!/bin/sh
# Gives this machine a bridge for its pods, and a route to the pods of each other Node. systemd starts it again when
# the watch ends, which also brings back routes that something has removed.
set -eu
: "${NODE:?}" "${CARD:?}" "${PODS:?}"
# Marks the routes as ours.
protocol=77

nodes() { kubectl --kubeconfig /etc/kubernetes/kubelet.conf get nodes "$@"; }

write_bridge() {
    # After a restore, a Node may get another range, and the plugin refuses a bridge with another address.
    [ -n "$(ip route show "$1" dev cni0 2>/dev/null)" ] || ip link delete cni0 2>/dev/null || true
    cat >/etc/cni/net.d/muster.new <<BRIDGE
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
   "mtu": $(cat "/sys/class/net/$CARD/mtu"),
   "ipam": {"type": "host-local", "subnet": "$1", "dataDir": "/run/cni/networks"} },
  {"type": "portmap", "capabilities": {"portMappings": true} }
]}
BRIDGE
    mv /etc/cni/net.d/muster.new /etc/cni/net.d/10-muster.conflist
}

nft -f - <<RULES
add table ip muster-pods
flush table ip muster-pods
add chain ip muster-pods leaving { type nat hook postrouting priority 100; }
add rule ip muster-pods leaving ip saddr $PODS ip daddr != $PODS masquerade
RULES

# Nodes may have left while nothing was watching.
present=$(nodes --request-timeout=10s --output jsonpath='{.items[*].spec.podCIDR}')
ip -4 route show protocol $protocol | while read -r range _; do
    case " $present " in *" $range "*) ;; *) ip route delete "$range" protocol $protocol ;; esac
done

fields='{.type},{.object.metadata.name},{.object.spec.podCIDR},'
fields=$fields'{.object.status.addresses[?(@.type=="InternalIP")].address}{"\n"}'
nodes --request-timeout=5m --watch --output-watch-events --output jsonpath="$fields" |
    while IFS=, read -r event node range addresses; do
        if [ -z "$range" ]; then
            continue
        elif [ "$node" = "$NODE" ]; then
            grep -qsF "\"$range\"" /etc/cni/net.d/10-muster.conflist || write_bridge "$range"
        elif [ "$event" = DELETED ]; then
            ip route delete "$range" protocol $protocol || true
        elif [ -n "$addresses" ]; then
            ip route replace "$range" via "${addresses%% *}" protocol $protocol || echo "no route to the pods of $node"
        fi
    done

{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/network.sh" %}
{% set label = machine.labels["kubernetes-role"] | default(value="") -%}
{% if label not in ["", "worker", "control-plane"] -%}
{#- A member with such a label stays a worker. If the `if` asked that, Muster could not refuse the job before it starts. #}
{{ "" if params["kubernetes-member"] | default(value="") == machine.labels.kubernetes
    else throw(message="the role `" ~ label ~ "` is unknown; set the label kubernetes-role to control-plane or worker") }}
{% endif -%}
# The address of a control plane, once an earlier step has named one.
peer={{ outputs.peer | default(value="") | shell }}
is_ignored() { printf %s {{ params["kubernetes-kubeadm"] | json | shell }} | grep -q "\"$1\""; }

look_at_system() {
    grep -Eqs '^ID="?(debian|ubuntu)"?$' /etc/os-release ||
        fault "It runs neither Debian nor Ubuntu, and these tasks can install packages nowhere else"
    [ -d /run/systemd/system ] || fault "It does not run systemd"
    [ ! -e /usr/bin/kubelet ] || fault "It has a kubelet from a package, so remove that"
    [ -z "$(noted cluster)" ] || return 0
    for port in 10250 "$@"; do
        [ -z "$(ss -Hltn "sport = :$port")" ] || fault "Port $port is in use"
    done
}
look_at_control_plane() {
    [ "$(nproc)" -ge 2 ] || is_ignored NumCPU || fault "A control plane needs 2 processors"
    [ "$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)" -ge $((1700 * 1024)) ] || is_ignored Mem ||
        fault "A control plane needs 1700 MiB of memory"
    [ -n "$shared" ] || return 0
    [ -n "$(link_route "$shared")" ] || fault "The virtual IP $shared is in none of its networks"
    if [ -s /etc/keepalived/keepalived.conf ] && ! grep -q '^# Muster' /etc/keepalived/keepalived.conf; then
        fault "It uses keepalived for something else"
    fi
}
own_networks() {
    attached_networks
    for own in "$address" $(ip -4 route show default | word_after via); do
        network_of "$own" | grep / || echo "$own/32"
    done
}
# look_at_range PARAM RANGE
look_at_range() {
    for range in $(own_networks | sort -u); do
        ! overlap "$range" "$2" || fault "Its network $range overlaps $1, $2"
    done
}
look_at_network() {
    [ "$address" != "$shared" ] || fault "The virtual IP is its own address"
    look_at_range kubernetes-pods "$pods"
    look_at_range kubernetes-services "$services"
    if [ "$pod_network" = bridge ] && [ -n "$peer" ] && [ "$(network_of "$peer")" != "$(network_of "$address")" ]; then
        fault "The pod network bridge needs all Nodes in one network, but $address is not in that of $peer"
    fi
}

address=$(own_address)
if [ -z "$address" ] || [ -z "$(card_of "$address")" ]; then
    fault "It has no address from which it reaches $endpoint"
elif [ "$(membership)" != yes ]; then
    look_at_network
elif [ "$(joined_with ADDRESS)" != "$address" ]; then
    fault "It has joined with the address $(joined_with ADDRESS), and must leave to change it to $address"
fi
[ -n "$(ip -4 route show default)" ] || fault "It has no default route"
case $(membership)/$role in
    foreign/*) fault "It is in another cluster" ;;
    yes/*) [ "$(noted role)" = "$role" ] || fault "It has joined as $(noted role), and must leave to change its role" ;;
    no/worker) look_at_system ;;
    no/control-plane) look_at_system 6443 2379 2380 && look_at_control_plane ;;
esac
stop_at_faults
output address "$address"
output node "$node"
output role "$role"
output member "$(membership)"
say "member of $cluster: $(membership)"

{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/network.sh" %}
: >outputs/faults
fault() { printf '%s; ' "$1" >>outputs/faults; }
is_ignored() { printf %s {{ params["kubernetes-kubeadm"] | json | shell }} | grep -q "\"$1\""; }

look_at_system() {
    grep -Eqs '^ID="?(debian|ubuntu)"?$' /etc/os-release ||
        fault "it runs neither Debian nor Ubuntu, and these tasks can install packages nowhere else"
    [ -d /run/systemd/system ] || fault "it does not run systemd"
    [ ! -e /usr/bin/kubelet ] || fault "it has a kubelet from a package, so remove that"
    [ -z "$(noted cluster)" ] || return 0
    for port in 10250 "$@"; do
        [ -z "$(ss -Hltn "sport = :$port")" ] || fault "port $port is in use"
    done
}
look_at_control_plane() {
    [ "$(nproc)" -ge 2 ] || is_ignored NumCPU || fault "a control plane needs 2 processors"
    [ "$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)" -ge $((1700 * 1024)) ] || is_ignored Mem ||
        fault "a control plane needs 1700 MiB of memory"
    [ -n "$shared" ] || return 0
    ip -4 route show match "$shared" scope link | grep -qv '^default' ||
        fault "the shared address $shared is in none of its networks"
    if [ -s /etc/keepalived/keepalived.conf ] && ! grep -q '^# Muster' /etc/keepalived/keepalived.conf; then
        fault "it uses keepalived for something else"
    fi
}

address=$(own_address)
if [ -n "$address" ] && [ -n "$(card_of "$address")" ]; then
    output network "$(ip -4 route show match "$address" scope link | awk '$1 != "default" { print $1; exit }')"
else
    fault "it has no address from which it reaches $endpoint"
fi
[ -n "$(ip -4 route show default)" ] || fault "it has no default route"
case $(membership)/$role in
    foreign/*) fault "it is in another cluster" ;;
    yes/*) [ "$(noted role)" = "$role" ] || fault "it has joined as $(noted role), and must leave to change its role" ;;
    no/worker) look_at_system ;;
    no/control-plane) look_at_system 6443 2379 2380 && look_at_control_plane ;;
esac
output address "$address"
output node "$node"
output role "$role"
output member "$(membership)"
say "member of $cluster: $(membership). $(cat outputs/faults)"

{#- What founding and joining have in common. #}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/prepare.sh" %}
{% include "kubernetes/reset.sh" %}
{% include "kubernetes/services.sh" %}

# etcd_folder FILE: where etcd keeps its data with this configuration.
etcd_folder() { sed -n 's/^ *dataDir: //p' "$1" | grep . || echo /var/lib/etcd; }

# Removes what a failed attempt has left, and sets up the kubelet.
begin() {
    [ "$(membership)" = no ] || fail "$name is in a cluster already, and is left alone"
    prepare_runtime
    import_new_images
    reset_machine
    # kubeadm refuses a disk for etcd that has this folder. fsck makes it again when it needs it.
    cluster_configuration >cluster.yaml
    rmdir "$(etcd_folder cluster.yaml)/lost+found" 2>/dev/null || true
    address=$(own_address)
    card=$(card_of "$address")
    mkdir -p "$state" /etc/cni/net.d /etc/sysctl.d
    note cluster "$cluster"
    note role "$role"
    printf '%s\n' "NODE=$node" "MACHINE=$uuid" "ADDRESS=$address" "CARD=$card" "PODS=$pods" >"$state/environment"
    printf '%s = 1\n' net.ipv4.ip_forward net.bridge.bridge-nf-call-iptables >/etc/sysctl.d/90-kubernetes.conf
    modprobe -a overlay br_netfilter || true
    sysctl -q -e -p /etc/sysctl.d/90-kubernetes.conf
    swapoff -a
    cat >/etc/systemd/system/kubelet.service <<'END'
{% include "kubernetes/kubelet.service" %}END
    systemctl daemon-reload
    systemctl enable --quiet kubelet
}

run_kubeadm() {
    kubeadm "$@" --config kubeadm.yaml && return
    journalctl --no-pager --unit kubelet --lines 30 || true
    fail "kubeadm $1 has failed; the log says why"
}

# A host that drops the connection still answers ARP.
is_endpoint_taken() {
    curl -sk --max-time 4 -o /dev/null "https://$endpoint/livez" && return
    [ -n "$shared" ] && ip neighbour show "$shared" | grep -q REACHABLE
}

become_member() {
    start_pod_network
    note api-version "$version"
    note kubelet-version "$version"
    # After a power cut, a member must have all of its files.
    sync --file-system /etc/kubernetes /var/lib/kubelet
    note member yes
    output member yes
}

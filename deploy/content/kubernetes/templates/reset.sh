{% include "kubernetes/cni.sh" %}
# A join that is tried again keeps the CNI files, which the site may have put there.
has_left=false

# Takes away what these tasks have set up on the machine. The cluster is not asked, and not told.
reset_machine() {
    [ "$(noted cluster)" = "$cluster" ] || return 0
    rm -f "$state/member" /etc/kubernetes/admin.conf
    if grep -qs '^# Muster' /etc/keepalived/keepalived.conf; then
        systemctl disable --quiet --now keepalived
        rm /etc/keepalived/keepalived.conf
    fi
    for unit in kubelet muster-pod-network; do
        [ ! -e "/etc/systemd/system/$unit.service" ] || systemctl disable --quiet --now "$unit"
    done
    kubeadm reset --force --skip-phases remove-etcd-member --cri-socket unix:///run/containerd/containerd.sock
    [ "$has_left" = false ] || remove_cni_files /etc/cni/net.d /var/lib
    rm -rf /var/lib/etcd/member /etc/kubernetes/tmp /var/backups/kubernetes /etc/cni/net.d/10-muster.conflist
    rm -f /etc/systemd/networkd.conf.d/muster-kubernetes.conf
    ip link delete cni0 2>/dev/null || true
    ip route flush protocol 77
    nft delete table ip muster-pods 2>/dev/null || true
    rm -r "$state"
}

{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/containerd.sh" %}
[ "$(membership)" = yes ] || fail "$name is no member of $cluster"
[ "$(noted kubelet-version)" != "$version" ] || finish "its kubelet has $version"
if [ "$(noted role)" = worker ]; then
    document UpgradeConfiguration </dev/null >kubeadm.yaml
    poll 120 "kubeadm upgrade node" "$programs/kubeadm" upgrade node --config kubeadm.yaml
fi
use_programs
configure_containerd
systemctl restart kubelet

own_node=$(sed -n 's/^NODE=//p' "$state/environment")
is_back() {
    kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout=10s get node "$own_node" \
        --output jsonpath='{.status.nodeInfo.kubeletVersion} {.status.conditions[?(@.type=="Ready")].status}' |
        grep -x "v$version True"
}
poll 300 "the Node to be Ready with $version" is_back
# A new kubelet may restart etcd and the API server, some seconds after it has said that it is ready.
[ "$(noted role)" = worker ] || await_steady_api
note kubelet-version "$version"
find /opt/kubernetes -mindepth 1 -maxdepth 1 -name '1.*' ! -name "$version" -exec rm -r {} +

{#- For tasks that a control plane runs, mostly for another machine. #}
{% include "kubernetes/servers.sh" %}
export KUBECONFIG=/etc/kubernetes/admin.conf

kube_once() { kubectl --request-timeout=20s "$@"; }
# The shared address may be on its way to another machine.
kube() { poll 120 "kubectl $1" kube_once "$@"; }
apply() { kube apply --server-side --force-conflicts --field-manager muster --filename "$1"; }

stored_configuration() {
    kube get configmap kubeadm-config --namespace kube-system --output jsonpath='{.data.ClusterConfiguration}'
}
stored_version() {
    stored_configuration >stored.yaml
    sed -n 's/^kubernetesVersion: v//p' stored.yaml
}

# Sets `found` to the Node of the machine, or to nothing. The label holds also if the machine is renamed.
find_node() {
    found=$(kube get nodes --selector "muster/machine=$uuid" --output jsonpath='{.items[*].metadata.name}')
    node=${found:-$node}
}

# Prints the name and the address of each control plane.
control_planes() {
    kube get nodes --selector node-role.kubernetes.io/control-plane --no-headers \
        --output 'custom-columns=:.metadata.name,:.status.addresses[?(@.type=="InternalIP")].address'
}

# Passes the step on to another control plane. It fails if there is none.
decline() {
    touch again outputs/muster-decline
    finish "$@"
}
if [ "$(membership)" != yes ] || [ ! -e $KUBECONFIG ]; then
    decline "$(uname -n) is no control plane of $cluster any more; run kubernetes-replace for it"
fi
own_node=$(joined_with NODE)
{%- if delegate is defined %}
if ! poll 10 "the API server of $own_node" is_own_api_ready && kube_once get --raw /readyz >/dev/null; then
    is_own_api_ready || decline "the API server of $own_node is not ready"
fi
rm -f message
{%- endif %}

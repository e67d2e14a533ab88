{% include "kubernetes/start.sh" %}
{% include "kubernetes/one-cluster.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/api.sh" %}
touch ordered
minors_behind() { echo $(($(echo "$version" | cut -d . -f 2) - $(echo "$1" | cut -d . -f 2))); }
is_newer() { [ "$(printf '%s\n' "$1" "$version" | sort -V | tail -n 1)" != "$version" ]; }

# machine NAME UUID CLUSTER ANSWER
machine() {
    [ "$3/$4" = "$cluster/yes" ] || fault "$1 is no member of $cluster"
    echo "$2" >>ordered
}
{% for host in machines -%}
machine {{ host.name | shell }} {{ host.uuid | shell }} {{ host.labels.kubernetes | default(value="") | shell }} \
    {{ host.outputs.member | default(value="") | shell }}
{% endfor %}
kube get nodes --no-headers \
    --output 'custom-columns=:.metadata.name,:.metadata.labels.muster/machine,:.status.nodeInfo.kubeletVersion' >kubelets
while read -r host _ kubelet; do
    [ "$(minors_behind "$kubelet")" -le 3 ] || fault "The kubelet of $host has $kubelet, which is too old for $version"
done <kubelets

kube get pods --namespace kube-system --selector component=kube-apiserver --no-headers \
    --output 'custom-columns=:.spec.nodeName,:.spec.containers[0].image' >servers
while read -r host image; do
    running=${image##*:v}
    [ "$running" != "$version" ] || continue
    ! is_newer "$running" || fault "$host runs $running, and there is no way down to $version"
    [ "$(minors_behind "$running")" -le 1 ] || fault "$host runs $running, and $version would skip a minor version"
    awk -v host="$host" '$1 == host { print $2 }' kubelets | grep -qxFf ordered ||
        fault "The control plane $host runs $running, and must be in the job"
done <servers
poll 30 etcd etcdctl endpoint health --cluster || fault "Not all members of etcd are healthy"

stop_at_faults
output version "$version"
say "$cluster can go to $version"

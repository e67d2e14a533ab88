{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/api.sh" %}
{% set purpose = "report" -%}
{% include "kubernetes/each-cluster.sh" %}
{% include "kubernetes/compare.sh" %}
days={{ params["kubernetes-expiry-days"] | shell }}

# certificate WHAT FILE
certificate() {
    end=$(date -u +%F -d "$(openssl x509 -in "$2" -noout -enddate | cut -d = -f 2)")
    echo "$end  $1" >>certificates
    openssl x509 -in "$2" -noout -checkend $((days * 86400)) >/dev/null || echo "$end ($1)" >>expiring
}
read_own_certificates() {
    for file in /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt; do
        certificate "${file#/etc/kubernetes/pki/} on $own_node" "$file"
    done
}
report_certificates() {
    printf '\nCertificates expire:\n'
    sort certificates
    [ -s expiring ] || return 0
    ! grep -q "ca.crt on" expiring || fault "A CA expires within $days days, and must be rotated by hand"
    fault "Certificates expire within $days days, the first on $(sort expiring | head -n 1); run kubernetes-renew"
}

report_nodes() {
    kube get nodes --output wide
    columns=':.metadata.name,:.metadata.labels.muster/machine,:.status.nodeInfo.kubeletVersion,:.spec.unschedulable'
    kube get nodes --no-headers --output "custom-columns=$columns"',:.status.conditions[?(@.status=="True")].type' >members
    while read -r host _ kubelet is_cordoned conditions; do
        case ,$conditions, in *,Ready,*) ;; *) fault "$host is not Ready" ;; esac
        case $conditions in *Pressure* | *NetworkUnavailable*) fault "$host reports $conditions" ;; esac
        [ "$is_cordoned" != true ] || fault "$host is cordoned"
        [ "$kubelet" = "v$version" ] || fault "The kubelet of $host has $kubelet, not v$version"
    done <members
{%- for member in groups.cluster %}
{%- if member.params["kubernetes-member"] | default(value="") == machine.labels.kubernetes %}
    grep -qF {{ member.uuid | shell }} members || fault {{ member.name | shell }}" is a member, but has no Node"
{%- endif %}
{%- endfor %}
}

report_servers() {
    printf '\nServers:\n'
    kube get pods --namespace kube-system --selector tier=control-plane --no-headers \
        --output 'custom-columns=:.metadata.name,:.spec.containers[0].image,:.status.containerStatuses[0].ready' >servers
    while read -r pod image is_ready; do
        echo "$pod ${image##*:}"
        [ "$is_ready" = true ] || fault "$pod is not ready"
    done <servers
    control_planes >control-planes
    while read -r host address; do
        if kube_once --server "https://$address:6443" get --raw /readyz >/dev/null &&
            timeout 10 openssl s_client -connect "$address:6443" </dev/null 2>/dev/null | openssl x509 >served.crt; then
            certificate "the API server of $host" served.crt
        else
            fault "The API server of $host does not work"
        fi
    done <control-planes
}

# The health check also fails at an alarm, as when the database is full.
report_etcd() {
    printf '\netcd:\n'
    etcdctl endpoint status --cluster --write-out table || true
    etcdctl endpoint health --cluster || fault "Not all members of etcd are healthy"
}

read_own_certificates
if poll 30 "the API" kube_once get --raw /readyz >/dev/null; then
    report_nodes
    report_servers
    compare_settings
else
    fault "The API does not answer at $endpoint"
fi
report_etcd
report_certificates
stop_at_faults
conclude "$cluster is healthy: $(wc -l <members) Nodes with $version, certificates valid until $(sort certificates | head -c 10)"

{% include "kubernetes/start.sh" %}
{% include "kubernetes/member.sh" %}
founder={{ params["kubernetes-founder"] | default(value="") | shell }}
founded={{ params["kubernetes-founded"] | default(value="") | shell }}
[ "$founder" = "$uuid" ] || fail "$name has no claim to found $cluster; another job may have been quicker"

# A host that drops the connection still answers ARP.
is_endpoint_taken() {
    curl -sk --max-time 4 -o /dev/null "https://$endpoint/livez" && return
    [ -n "$shared" ] && ip neighbour show "$shared" | grep -q REACHABLE
}
init_configuration() {
    # kubeadm always makes a token. Nobody gets this one.
    document InitConfiguration <<END
nodeRegistration: {name: "$node", criSocket: "$socket"}
localAPIEndpoint: {advertiseAddress: $address}
bootstrapTokens: [{ttl: 1m}]
END
    cluster_configuration
    echo 'cgroupDriver: systemd' | document KubeletConfiguration kubelet.config.k8s.io/v1beta1
    echo "clusterCIDR: $pods" | document KubeProxyConfiguration kubeproxy.config.k8s.io/v1alpha1
}

if [ "$(membership)" != yes ]; then
    [ -z "$founded" ] || fail "$cluster exists, and is not founded again"
    begin
    ! is_endpoint_taken || fail "something answers at $endpoint already; each cluster needs an address of its own"
    init_configuration >kubeadm.yaml
    share_address
    run_kubeadm init --skip-token-print
    become_member
fi
output member yes
output kubernetes-founded "$settings"
cp /etc/kubernetes/admin.conf secrets/kubernetes-admin
say "$cluster is founded at $endpoint"

{% include "kubernetes/version.sh" %}
{% include "kubernetes/network.sh" %}
registry={{ params["kubernetes-registry"] | default(value="") | shell }}
socket=unix:///run/containerd/containerd.sock

hook_of() {
    case $1 in
{%- for kind, fields in params["kubernetes-kubeadm"] %}
        {{ kind | shell }}) printf %s {{ fields | json | shell }} ;;
{%- endfor %}
        *) echo '{}' ;;
    esac
}

# document KIND [API]: prints a document with the fields of standard input, and those of the hook merged into them.
document() {
    { printf 'apiVersion: %s\nkind: %s\n' "${2:-kubeadm.k8s.io/v1beta4}" "$1" && cat; } >fields.yaml
    hook_of "$1" >hook.json
    echo ---
    "$programs/kubectl" patch --local --type merge --filename fields.yaml --patch-file hook.json --output yaml
}

cluster_configuration() {
    document ClusterConfiguration <<END
clusterName: "$cluster"
kubernetesVersion: v$version
controlPlaneEndpoint: "$endpoint"
networking: {podSubnet: $pods, serviceSubnet: $services}
${registry:+imageRepository: $registry}
END
}

# All that is read only when the cluster is created.
shared_configuration() {
    cluster_configuration
    echo 'cgroupDriver: systemd' | document KubeletConfiguration kubelet.config.k8s.io/v1beta1
    echo "clusterCIDR: $pods" | document KubeProxyConfiguration kubeproxy.config.k8s.io/v1alpha1
}
# The same without the version, which upgrades change.
lasting_configuration() { shared_configuration | grep -v '^kubernetesVersion:'; }

# init_configuration ADDRESS: kubeadm always makes a token. Nobody gets this one.
init_configuration() {
    document InitConfiguration <<END
nodeRegistration: {name: "$node", criSocket: "$socket"}
localAPIEndpoint: {advertiseAddress: $1}
bootstrapTokens: [{ttl: 1m}]
END
}

# join_configuration TOKEN AUTHORITY [FIELDS]
join_configuration() {
    document JoinConfiguration <<END
nodeRegistration: {name: "$node", criSocket: "$socket"}
discovery:
  bootstrapToken: {apiServerEndpoint: "$endpoint", token: "$1", caCertHashes: ["sha256:$2"]}
${3:-}
END
}

# image_of PROGRAM FILE: the image that kubeadm would use with this configuration.
image_of() {
    "$programs/kubeadm" config images list --config "$2" | grep "/$1:" ||
        fail "kubeadm refuses its configuration; check param kubernetes-kubeadm"
}

# read_own KIND JSONPATH
read_own() {
    kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout=10s --namespace kube-node-lease \
        get "$1" "$(joined_with NODE)" --output "jsonpath=$2"
}

# is_node_back VERSION SINCE: right after a restart, the Node still shows what the kubelet has reported before it.
is_node_back() {
    renewed=$(read_own lease '{.spec.renewTime}') && [ "$(date +%s -d "$renewed")" -gt "$2" ] || return
    read_own node '{.status.nodeInfo.kubeletVersion} {.status.nodeInfo.bootID} {.status.conditions[?(@.type=="Ready")].status}' |
        grep -qx "v$1 $(cat /proc/sys/kernel/random/boot_id) True"
}

# restart_kubelet VERSION: waits until the Node is Ready again.
restart_kubelet() {
    systemctl restart kubelet
    poll 600 "the Node to be Ready with $1" is_node_back "$1" "$(date +%s)"
    # A kubelet may restart etcd and the API server, some seconds after it has said that it is ready.
    [ "$(noted role)" = worker ] || await_steady_api
}

# is_node_back VERSION: right after a restart, the API still shows what the kubelet has reported before it.
is_node_back() {
    kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout=10s get node "$(joined_with NODE)" --output \
        jsonpath='{.status.nodeInfo.kubeletVersion} {.status.nodeInfo.bootID} {.status.conditions[?(@.type=="Ready")].status}' |
        grep -qx "v$1 $(cat /proc/sys/kernel/random/boot_id) True"
}

# await_node VERSION
await_node() {
    poll 600 "the Node to be Ready with $1" is_node_back "$1"
    # A kubelet may restart etcd and the API server, some seconds after it has said that it is ready.
    [ "$(noted role)" = worker ] || await_steady_api
}

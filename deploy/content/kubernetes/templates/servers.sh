{#- The servers of this control plane. They are reached without the API and without `kubectl exec`, which fail when
    certificates have expired, or while that of the kubelet awaits approval. #}
# running SERVER: prints the id of its container and its process id.
running() {
    filter=$(printf 'labels."io.kubernetes.%s"=="%s",' \
        container.name "$1" pod.name "$1-$(joined_with NODE)" pod.namespace kube-system)
    ctr --namespace k8s.io containers list --quiet "${filter%,}" >candidates
    ctr --namespace k8s.io tasks list | awk '$3 == "RUNNING" { print $1, $2 }' | grep -m 1 -Ff candidates
}

etcdctl() (
    container=$(running etcd) || { echo "etcd does not run on $(uname -n)" >&2 && exit 1; }
    keys=/etc/kubernetes/pki/etcd
    timeout 300 nsenter --mount --target "${container#* }" \
        etcdctl --cacert "$keys/ca.crt" --cert "$keys/healthcheck-client.crt" --key "$keys/healthcheck-client.key" "$@"
)

# save_snapshot FILE
save_snapshot() (
    flock 8
    # The pod of etcd can write only to this folder of the machine.
    snapshot=$(sed -n 's/^ *- --data-dir=//p' /etc/kubernetes/manifests/etcd.yaml)/snapshot.db
    trap 'rm -f "$snapshot" "$snapshot.part"' EXIT
    poll 120 "a snapshot" etcdctl snapshot save "$snapshot"
    mv --backup=simple "$snapshot" "$1"
) 8>/run/muster-kubernetes-snapshot.lock

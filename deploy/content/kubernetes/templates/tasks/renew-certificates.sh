{% include "kubernetes/start.sh" %}
[ "$(membership)/$(noted role)" = yes/control-plane ] || fail "$name is no control plane of $cluster"
runtime() { ctr --namespace k8s.io "$@"; }
# running SERVER: prints its container. This needs no API, which is down if the certificates have ended.
running() {
    runtime containers list --quiet \
        "labels.\"io.kubernetes.container.name\"==$1,labels.\"io.kubernetes.pod.namespace\"==kube-system" >candidates
    runtime tasks list | awk '$3 == "RUNNING" { print $1 }' | grep -xFf candidates
}
has_restarted() { running "$1" | grep -vxF "$2"; }

kubeadm certs renew all
# etcd reads its certificates for each new connection.
for server in kube-apiserver kube-controller-manager kube-scheduler; do
    old=$(poll 400 "$server to run" running $server)
    # It may just have ended by itself, because it has lost its lease while the API server was away.
    runtime tasks kill "$old" || true
    poll 400 "$server to start again" has_restarted $server "$old" >/dev/null
    await_own_api
done
say "the certificates last until $(openssl x509 -in /etc/kubernetes/pki/apiserver.crt -noout -enddate | cut -d = -f 2)"

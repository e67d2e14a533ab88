{% include "kubernetes/start.sh" %}
{% include "kubernetes/servers.sh" %}
[ "$(membership)/$(noted role)" = yes/control-plane ] || fail "$name is no control plane of $cluster"
has_restarted() { running "$1" | grep -vxF "$2"; }

kubeadm certs renew all
# etcd reads its certificates for each new connection.
for server in kube-apiserver kube-controller-manager kube-scheduler; do
    old=$(poll 400 "$server to run" running $server)
    # It may just have ended by itself, because it has lost its lease while the API server was away.
    ctr --namespace k8s.io tasks kill "${old% *}" || true
    poll 400 "$server to start again" has_restarted $server "$old" >/dev/null
    await_own_api
done
say "the certificates last until $(openssl x509 -in /etc/kubernetes/pki/apiserver.crt -noout -enddate | cut -d = -f 2)"

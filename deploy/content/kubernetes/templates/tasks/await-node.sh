{% include "kubernetes/start.sh" %}
{% include "kubernetes/node.sh" %}
{% include "kubernetes/servers.sh" %}
# An update may have broken what a kubelet needs only when it starts.
restart_kubelet "$(noted kubelet-version)"
[ "$(noted role)" = worker ] || poll 300 "all members of etcd" etcdctl endpoint health --cluster
say "the Node is Ready"

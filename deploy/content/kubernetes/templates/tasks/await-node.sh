{% include "kubernetes/start.sh" %}
{% include "kubernetes/node.sh" %}
{% include "kubernetes/servers.sh" %}
await_node "$(noted kubelet-version)"
[ "$(noted role)" = worker ] || poll 300 "all members of etcd" etcdctl endpoint health --cluster
say "the Node is Ready"

{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/forget.sh" %}
# Another machine of the same name may have had this Node.
kube label node "$own_node" --overwrite "muster/machine=$(joined_with MACHINE)"
poll 60 "the members of etcd" etcdctl member list >members
control_planes >control-planes
while read -r host _; do
    grep -qF ", $host, " members || delete_node "$host"
done <control-planes

{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
find_node
[ -n "$found" ] || fail "$name is no member of $cluster"
poll 60 "the members of etcd" etcdctl member list >members
grep -qF ", $node, " members || finish "$name is a worker"
# Its own member may be down, as on a retry.
others=$(awk -F ', ' -v node="$node" '$3 != node { print $5 }' members | paste -s -d ,)
[ -z "$others" ] || poll 60 "the other members of etcd to be healthy" etcdctl endpoint health --endpoints "$others"

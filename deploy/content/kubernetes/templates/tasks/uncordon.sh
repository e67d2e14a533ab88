{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
find_node
[ -n "$found" ] || finish "$name has no Node"
is_ours=$(kube get node "$node" --output jsonpath='{.metadata.annotations.muster/cordoned}')
[ "$is_ours" = true ] || finish "Muster has not cordoned $node"
kube uncordon "$node"
kube annotate node "$node" muster/cordoned-

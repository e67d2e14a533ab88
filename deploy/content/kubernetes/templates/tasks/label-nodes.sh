{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
# label NAME UUID LABELS: the API remembers which labels came from here, and removes those that a machine has lost.
label() {
    uuid=$2
    find_node
    [ -n "$found" ] || fail "$1 is no member of $cluster"
    printf '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "%s", "labels": %s} }' "$node" "$3" >node.json
    apply node.json
}
{% for it in machines -%}
label {{ it.name | shell }} {{ it.uuid | shell }} {{ it.labels | json | shell }}
{% endfor -%}

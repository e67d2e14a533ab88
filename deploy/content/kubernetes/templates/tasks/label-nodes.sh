{% include "kubernetes/start.sh" %}
{% include "kubernetes/one-cluster.sh" %}
{% include "kubernetes/api.sh" %}
touch refused
word='[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?'
part='[a-z0-9]([a-z0-9-]*[a-z0-9])?'
# Muster takes labels that Kubernetes refuses, such as `Team A`.
is_valid() { printf %s "$1" | grep -Eqzx "($part(\.$part)*/)?$word=($word)?"; }

# label NAME UUID KEY=VALUE…: the API remembers which labels came from here, and removes those that a machine has lost.
label() {
    uuid=$2
    find_node
    [ -n "$found" ] || fail "$1 is no member of $cluster"
    shift 2
    printf 'apiVersion: v1\nkind: Node\nmetadata:\n  name: "%s"\n  labels:\n' "$node" >node.yaml
    for pair; do
        if is_valid "$pair"; then
            printf '    "%s": "%s"\n' "${pair%%=*}" "${pair#*=}" >>node.yaml
        else
            printf '%s\n' "$pair" >>refused
        fi
    done
    apply node.yaml
}
{% for member in machines -%}
label {{ member.name | shell }} {{ member.uuid | shell }}{% for key, value in member.labels %} {{ (key ~ "=" ~ value) | shell }}{% endfor %}
{% endfor -%}
[ ! -s refused ] || say "left out, because Kubernetes refuses such labels: $(sort -u refused | paste -s -d ,)"

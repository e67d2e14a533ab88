{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
find_node
[ -n "$found" ] || finish "$name has no Node"
# A Node that a person has cordoned stays so afterwards.
is_cordoned=$(kube get node "$node" --output jsonpath='{.spec.unschedulable}')
[ "$is_cordoned" = true ] || kube annotate node "$node" --overwrite muster/cordoned=true
kube cordon "$node"

# Nothing would end the pods of a dead machine.
ready=$(kube get node "$node" --output jsonpath='{.status.conditions[?(@.type=="Ready")].status}')
[ "$ready" = True ] || set -- --skip-wait-for-delete-timeout=1
seconds={{ params["kubernetes-drain-secs"] | shell }}
poll "$seconds" "the pods of $node to go" \
    kubectl drain "$node" --ignore-daemonsets --delete-emptydir-data --timeout=60s "$@"

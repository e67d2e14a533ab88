{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
find_node
[ -n "$found" ] || finish "$name has no Node"
# A Node that a person has cordoned stays so afterwards.
is_cordoned=$(kube get node "$node" --output jsonpath='{.spec.unschedulable}')
[ "$is_cordoned" = true ] || kube annotate node "$node" --overwrite muster/cordoned=true
kube cordon "$node"

# Nothing would end the pods of a dead machine, whose Node stays Ready for most of a minute.
drain() {
    ready=$(kube_once get node "$node" --output jsonpath='{.status.conditions[?(@.type=="Ready")].status}') || return
    patience=0 # For ever.
    [ "$ready" = True ] || patience=1
    kubectl drain "$node" --ignore-daemonsets --delete-emptydir-data --timeout=30s --skip-wait-for-delete-timeout=$patience
}
poll {{ params["kubernetes-drain-secs"] | shell }} "the pods of $node to go" drain

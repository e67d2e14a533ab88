{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
record={{ params["kubernetes-member"] | default(value="") | shell }}
[ "${record:-$cluster}" = "$cluster" ] || fail "$name is a member of the cluster $record"
find_node
[ -n "$found" ] || finish "$name has no Node"
# The Node itself stays Ready for most of a minute.
address=$(kube get node "$node" --output jsonpath='{.status.addresses[?(@.type=="InternalIP")].address}')
for port in 10250 6443; do
    if curl -sk --max-time 4 -o /dev/null "https://${address%% *}:$port/healthz"; then
        fail "$name is alive, and is not replaced; switch it off, or run kubernetes-leave for it"
    fi
done
say "$name does not answer"

{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/forget.sh" %}
record={{ params["kubernetes-member"] | default(value="") | shell }}
[ "${record:-$cluster}" = "$cluster" ] || fail "$name is a member of the cluster $record; give it that label again"
forget ''
output kubernetes-member ''
say "$name is not in $cluster any more"

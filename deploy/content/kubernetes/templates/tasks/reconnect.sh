{% include "kubernetes/start.sh" %}
{% include "kubernetes/node.sh" %}
[ "$(membership)" = yes ] || fail "$name is no member of $cluster"
# A kubelet registers only when it starts, and its Node may be younger than the backup.
restart_kubelet "$(noted kubelet-version)"

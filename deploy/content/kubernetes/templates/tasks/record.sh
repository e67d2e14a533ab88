{% include "kubernetes/start.sh" %}
[ "$(membership)" = yes ] || fail "$name is no member of $cluster"
output kubernetes-member "$cluster"

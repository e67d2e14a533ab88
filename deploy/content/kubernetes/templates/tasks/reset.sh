{% include "kubernetes/start.sh" %}
{% include "kubernetes/reset.sh" %}
record={{ params["kubernetes-member"] | default(value=machine.labels.kubernetes) | shell }}
[ -z "$record" ] || fail "$name has not left its cluster; run kubernetes-leave"
has_left=true
reset_machine
rm -rf /var/tmp/muster-kubernetes
output member "$(membership)"

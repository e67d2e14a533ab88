{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/prepare.sh" %}
[ "$(membership)" = no ] || finish "it is a member"
prepare_runtime

{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/containerd.sh" %}
[ "$(membership)" = no ] || finish "it is a member"
use_programs
configure_containerd

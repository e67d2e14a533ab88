{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/download.sh" %}
{% include "kubernetes/programs.sh" %}
{% include "kubernetes/etcd-upgrade.sh" %}
fetch_programs
refuse_unsafe_etcd

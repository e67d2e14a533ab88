{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
set -- bootstrap-token-{{ outputs.token_id | default(value="none") | shell }}
[ "$role" = worker ] || set -- "$@" kubeadm-certs
kube delete secret --namespace kube-system --ignore-not-found "$@"

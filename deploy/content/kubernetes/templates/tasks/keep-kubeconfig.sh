{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
kube get --raw /readyz
cp "$KUBECONFIG" secrets/kubernetes-admin

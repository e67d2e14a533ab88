{% include "kubernetes/tasks/install-charts.sh" %}
# This fails here and not in the final test, so that a retry installs a chart that was added since.
poll 300 "a pod network, from kubernetes-manifests or from a chart with pod_network: true" \
    kubectl wait --for condition=Ready --timeout 5s node "$own_node"
say "the pod network is there"

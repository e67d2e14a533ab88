{% include "kubernetes/tasks/install-charts.sh" %}
# This fails here and not in the final test, so that a retry installs a chart that was added since.
poll 300 "a pod network; add a chart with pod_network: true and retry, or add a manifest and start a new job" \
    kubectl wait --for condition=Ready --timeout 5s node "$own_node"
say "the pod network is there"

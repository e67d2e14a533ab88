# Cilium 1.18 as the pod network of the cluster `prod`. This example has never been run.
# Upload Helm as kubernetes/helm, and the chart as charts/cilium.tgz.
kind: profile
name: kubernetes-prod
params:
  kubernetes-version: 1.34.3
  kubernetes-address: 192.0.2.9
  kubernetes-pod-network: "none"
  kubernetes-charts:
    - {name: cilium, chart: charts/cilium.tgz, namespace: kube-system, values: [cilium-values], pod_network: true}
---
kind: template
name: cilium-values
contents: |
  # Pods get their addresses from kubernetes-pods, and not from a pool of Cilium's own.
  ipam: {mode: kubernetes}
  # Two replicas need two Nodes.
  operator:
    replicas: {{ 2 if groups.cluster | length > 1 else 1 }}

# Calico 3.31 as the pod network of the cluster `prod`. This example has never been run.
# Upload Helm as kubernetes/helm, and the chart as charts/tigera-operator.tgz.
kind: profile
name: kubernetes-prod
params:
  kubernetes-version: 1.34.3
  kubernetes-address: 192.0.2.9
  kubernetes-pod-network: "none"
  kubernetes-charts:
    - {name: calico, chart: charts/tigera-operator.tgz, namespace: tigera-operator, values: [calico-values], pod_network: true}
---
kind: template
name: calico-values
contents: |
  installation:
    calicoNetwork:
      bgp: Disabled
      # On a machine with several NICs, Calico would take the first.
      nodeAddressAutodetectionV4: {kubernetes: NodeInternalIP}
      ipPools:
        - cidr: {{ params["kubernetes-pods"] | json }}
          encapsulation: VXLAN

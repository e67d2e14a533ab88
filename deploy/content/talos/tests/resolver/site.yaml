kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  install-disk: {serial: S4EVNX0N}
  network:
    ethernets:
      lan:
        match: {macaddress: "52:54:00:00:00:01"}
        dhcp4: true
        nameservers: {addresses: [192.0.2.53], search: [example.org]}
  talos-config: |
    version: v1alpha1
    machine:
      type: worker
      token: MACHINE-TOKEN
      ca: {crt: MACHINE-CA}
      install: {disk: /dev/sda, image: "registry.example.org/installer:v1.12.6"}
    cluster:
      controlPlane: {endpoint: "https://192.0.2.5:6443"}
      token: CLUSTER-TOKEN
      ca: {crt: CLUSTER-CA}
    ---
    apiVersion: v1alpha1
    kind: ResolverConfig
    searchDomains: {disableDefault: true}

kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  install-disk: /dev/vda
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
  network:
    ethernets:
      ib0: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2"}, infiniband-mode: connected}
      ib1: {dhcp4: true}
      ib1.8001: {}
      roce0: {addresses: [10.0.20.5/24], routing-policy: [{from: 10.0.20.5, table: 101}]}
    bonds:
      storage: {interfaces: [ib0], parameters: {mode: active-backup}}

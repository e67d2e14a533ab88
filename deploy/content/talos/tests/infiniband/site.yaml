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
      eno1: {dhcp4: true}
      ibp1s0: {infiniband-mode: datagram, addresses: [10.0.8.5/24]}

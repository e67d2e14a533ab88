kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-interface: fabric
  network:
    ethernets:
      ibp1s0: {}
      spare: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f4", name: ibp2s0}}
    bonds:
      fabric: {interfaces: [ibp1s0, spare], parameters: {mode: active-backup}, mtu: 4092, addresses: [10.0.9.5/24]}

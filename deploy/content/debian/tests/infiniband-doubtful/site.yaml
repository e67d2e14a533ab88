# Only their names mark these ports, so they get only warnings.
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-interface: ib0
  network:
    ethernets:
      eno1: {}
      ib0: {dhcp4: true, mtu: 9000, macaddress: "52:54:00:00:00:09"}
      ib0.1: {}
      ib1: {}
      ib2: {}
      ib3: {}
      ib4.8001: {}
      ib5: {match: {macaddress: "52:54:00:00:00:01"}, mtu: 9000}
    bonds:
      lacp: {interfaces: [ib1], parameters: {mode: 802.3ad}}
      mixed: {interfaces: [eno1, ib2], parameters: {mode: active-backup}}
    bridges:
      br0: {interfaces: [ib3]}
    vlans:
      tagged: {id: 20, link: ib0}

# Netplan gets these ethernets as they are, so they get only warnings. The VLAN has an error, which keeps the checkers from
# giving the invalid values to netplan.
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  network:
    ethernets:
      eno1: {dhcp4: true}
      fabric: {match: {name: "ibp*"}}
      fabric.8001: {}
      bond0.8001: {}
      ibs1: {}
      roce0:
        addresses: [10.0.20.5/24]
        routes: [{to: 10.0.21.0/24, scope: link, from: 10.0.20.555}, {to: 10.0.22.0/24, scope: link, from: 10.0.20.0/24}]
        routing-policy: [{from: 10.0.20/33, table: 101}]
    bonds:
      bond0: {interfaces: [ibs1], parameters: {mode: active-backup}}
    vlans:
      lost: {id: 20, link: missing}

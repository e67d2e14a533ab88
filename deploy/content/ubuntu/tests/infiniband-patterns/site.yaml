# udev needs the name of a port. The entries that begin with `right` give it one.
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
      driven: {match: {driver: ib_ipoib}, infiniband-mode: connected}
      parent: {match: {driver: ib_ipoib}}
      parent.8001: {}
      renamed: {match: {name: ibo1}, set-name: ib0}
      right0: {match: {name: "ibs*"}, infiniband-mode: connected}
      right1: {match: {driver: ib_ipoib}, infiniband-mode: connected, set-name: fast}
      right1.8001: {}
      right2: {match: {name: ib1}, set-name: ib1}

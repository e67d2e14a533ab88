# Each of these would set up another interface than it seems to. `right` is as it should be.
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  network:
    ethernets:
      eno1: {dhcp4: true}
      ib0: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f1"}, set-name: ib0}
      ib1.8001: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2"}}
      dotted: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f3"}, set-name: ib2.8001}
      right: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f4"}, set-name: fabric0}
      right.8001: {match: {macaddress: "52:54:00:00:00:02"}}
      ibp1s0: {match: {macaddress: "52:54:00:00:00:03"}}
      slot: {match: {macaddress: "52:54:00:00:00:04", name: ibs1}}
      ibft0: {match: {macaddress: "52:54:00:00:00:05"}}
      ibp2s0: {}
      bond0.8001: {}
    bonds:
      bond0: {interfaces: [ibp2s0], parameters: {mode: active-backup}}

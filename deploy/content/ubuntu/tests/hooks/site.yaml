kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-layout-hook: layout
  packages-hook: packages
  network-hook: network
---
kind: template
name: layout
contents: |
  layout: {name: lvm, match: {path: MUSTER_DISK1}}
---
kind: template
name: packages
contents: |
  source: {id: ubuntu-server-minimal}
  kernel: {flavor: hwe}
---
kind: template
name: network
contents: |
  network:
    version: 2
    ethernets: {all: {match: {name: "en*"}, dhcp6: true}}

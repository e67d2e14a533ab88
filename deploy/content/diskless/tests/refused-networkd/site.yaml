# What cloud-init loses for systemd-networkd.
kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: diskless-refused-networkd
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      right: {match: {macaddress: "52:54:00:00:00:02"}}
      eno3: {addresses: [198.51.100.10/24], routes: [{to: 203.0.113.0/24, via: 198.51.100.1}]}
      eno4: {dhcp4: true, mtu: 9000, nameservers: {addresses: [192.0.2.53]}}
      eno5: {addresses: [10.0.5.10/24], routes: [{to: default, via: 10.0.6.1, on-link: true, metric: 50}]}
      eno6: {}
      ib0: {addresses: [10.0.8.5/24]}
    bonds:
      bond0: {interfaces: [left, right], addresses: [192.0.2.10/24]}
      bond1: {interfaces: [eno6]}
    bridges:
      br0: {}
    vlans:
      storage: {id: 20, link: bond0}
      vlan30: {id: 30, link: bond0}
---
kind: medium
name: diskless-refused-networkd
system: diskless
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {diskless_mib: "300", family: debian,
  network_by: networkd, tools: bios uefi networkd}

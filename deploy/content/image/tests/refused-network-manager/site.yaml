# Keys that only netplan takes.
kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: image-refused-network-manager
  network:
    ethernets:
      lan:
        match: {name: "en*"}
        dhcp4: true
        dhcp4-overrides: {use-dns: "no", route-metric: 200, use-domains: route}
        accept-ra: false
        link-local: []
        ignore-carrier: true
        emit-lldp: true
        generic-receive-offload: "off"
        routes: [{to: 203.0.113.0/24, via: 192.0.2.1, congestion-window: 20}]
      eth1: {}
    bonds:
      bond0: {interfaces: [eth1], parameters: {mode: active-backup, arp-interval: 200ms, arp-ip-targets: [198.51.100.1]}}
    bridges:
      br0: {interfaces: [bond0], parameters: {hello-time: 2}, addresses: [198.51.100.10/24]}
---
kind: medium
name: image-refused-network-manager
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {root: zstd, root_sha256: "0", root_bytes: "7", kernel: 6.1.0-1-amd64, sizes: /usr=900, family: el,
  network_by: network-manager, tools: bios uefi xfsprogs network-manager}

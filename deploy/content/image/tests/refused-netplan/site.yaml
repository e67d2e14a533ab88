# What netplan would refuse at the first boot.
kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: image-refused-netplan
  network:
    ethernets:
      eno1: {dhcp4: true, dhcp6: true, dhcp4-overrides: {use-dns: false, use-ntp: "yes"}, routing-policy: [{from: nowhere}]}
---
kind: medium
name: image-refused-netplan
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {root: zstd, root_sha256: "0", root_bytes: "7", kernel: 6.1.0-1-amd64, sizes: /usr=900, family: debian,
  network_by: netplan, tools: bios uefi xfsprogs networkd}

# The image lacks the program `route`.
kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: image-by-ifupdown
  network:
    ethernets:
      lan:
        match: {macaddress: "52:54:00:00:00:01"}
        mtu: 9000
        addresses: [192.0.2.10/24, "2001:db8::10/64"]
        routes: [{to: default, via: 192.0.2.1}, {to: default, via: "2001:db8::1"}]
        nameservers: {addresses: [192.0.2.53], search: [example.org]}
      left: {match: {name: eno2}}
      right: {match: {name: eno3}}
    bonds:
      bond0: {interfaces: [left, right], parameters: {mode: active-backup, primary: right}}
    vlans:
      bond0.20: {id: 20, link: bond0, addresses: [198.51.100.10/24]}
---
kind: medium
name: image-by-ifupdown
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {root: zstd, root_sha256: "0", root_bytes: "7", kernel: 6.1.0-1-amd64, sizes: /usr=900, family: debian,
  network_by: ifupdown, tools: bios uefi xfsprogs ifenslave}

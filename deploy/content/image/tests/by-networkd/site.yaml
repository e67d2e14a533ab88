# NICs by MAC and by name, and an InfiniBand port by its address.
kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: image-by-networkd
  network:
    ethernets:
      lan:
        match: {macaddress: "52:54:00:00:00:01"}
        mtu: 9000
        addresses: [192.0.2.10/24, "2001:db8::10/64"]
        routes: [{to: default, via: 192.0.2.1}, {to: default, via: "2001:db8::1"}, {to: 203.0.113.0/24, scope: link}]
        nameservers: {addresses: [192.0.2.53], search: [example.org]}
      second: {match: {name: eno2}, dhcp4: true}
      fabric: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2"}, addresses: [10.0.8.5/24]}
---
kind: medium
name: image-by-networkd
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {root: zstd, root_sha256: "0", root_bytes: "7", kernel: 6.1.0-1-amd64, sizes: /usr=900, family: debian,
  network_by: networkd, tools: bios uefi xfsprogs networkd}

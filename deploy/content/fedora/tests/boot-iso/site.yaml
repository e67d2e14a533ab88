kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  architecture: arm64
  http-proxy: http://proxy.example.org:3128
  install-medium: netinst
---
kind: medium
name: netinst
system: fedora
iso: made-up
boot: {kernel: kernel}
arch: arm64
mirror: http://packages.example.org/releases/42

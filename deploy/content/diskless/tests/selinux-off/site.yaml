kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: selinux-off
  kernel-args: enforcing=0
---
kind: medium
name: selinux-off
system: diskless
arch: x86_64
files: {kernel: made-up, initrd: made-up, shim: made-up, grub: made-up}
boot: {kernel: kernel, initrds: [initrd], shim: shim, grub: grub}
facts: {diskless_mib: "300", family: el, network: dracut, network_by: network-manager, selinux: enforcing}

kind: template
name: pasted
contents: "%post\necho done\n"
---
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-disk: /dev/nvme0n1p1
  install-late: pasted
  kernel-args: BOOT_IMAGE=/vmlinuz root=/dev/mapper/old-root ro
  install-layout: raid1
  network:
    ethernets:
      eno1: {addresses: [192.0.2.5/24], gateway4: 192.0.2.1}
      eno2: {addresses: [198.51.100.5/24], gateway4: 198.51.100.1}

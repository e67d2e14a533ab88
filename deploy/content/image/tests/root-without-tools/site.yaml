kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: debian-root
  install-passphrase: seven-green-herons
  install-storage:
    - {disks: {size: 480GB}, count: 2, raid: 1, lvm: true, volumes: [{mount: /, fs: xfs}]}
---
kind: medium
name: debian-root
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {root: zstd, root_sha256: "0", root_bytes: "7", family: debian, kernel: 6.1.0-1-amd64, tools: bios lvm2,
  selinux: enforcing, sizes: /usr=900}

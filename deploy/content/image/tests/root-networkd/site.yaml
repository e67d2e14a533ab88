kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: ubuntu-root
  install-passphrase: seven-green-herons
  install-unlock: {tang: [{url: "http://tang1:7500/", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}]}
  install-storage:
    - {disks: {size: 480GB}, count: 2, raid: 1, lvm: true, volumes: [{mount: /, fs: xfs}]}
---
kind: medium
name: ubuntu-root
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {agent: "yes", root: zstd, root_sha256: "0", root_bytes: "7", family: debian, kernel: 7.0.0-1-generic,
  tools: bios uefi mdadm lvm2 cryptsetup xfsprogs clevis dracut networkd, sizes: /usr=900}

kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-medium: rocky-root
  install-passphrase: seven-green-herons
  install-unlock: {tang: [{url: "http://192.0.2.7:7500/", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}]}
  kernel-args: acpi_osi="Windows 2020"
  install-storage:
    - {disks: {size: 480GB}, count: 2, raid: 1, lvm: true, volumes: [{mount: /, fs: xfs}]}
---
kind: medium
name: rocky-root
system: image
arch: x86_64
files: {kernel: made-up, initrd: made-up}
boot: {kernel: kernel, initrds: [initrd]}
facts: {root: zstd, root_sha256: "0", root_bytes: "7", family: el, kernel: 5.14.0-1.el9.x86_64,
  tools: bios uefi mdadm lvm2 cryptsetup xfsprogs clevis dracut setfiles, selinux: enforcing, sizes: /usr=900}

# The params for disks are those of an earlier install.
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  console: ttyS0,115200n8
  install-passphrase: seven-green-herons
  install-unlock: {tpm: true}
  install-layout-hook: scratch
  install-storage: [{volumes: [{mount: /}]}]
---
kind: template
name: scratch
contents: "fs_setup: [{device: /dev/sdb, filesystem: ext4}]"

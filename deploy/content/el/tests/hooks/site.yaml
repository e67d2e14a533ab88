kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-passphrase: seven-green-herons
  install-layout-hook: layout
  packages-hook: packages
  network-hook: network
---
kind: template
name: layout
contents: |
  reqpart --add-boot
  part / --size=20000 --ondisk=MUSTER_DISK1 MUSTER_ENCRYPT
  part /srv --size=1000 --grow MUSTER_ENCRYPT
---
kind: template
name: packages
contents: |
  @standard
  -iwl*
---
kind: template
name: network
contents: |
  network --device={{ machine.mac }} --bootproto=dhcp --noipv6

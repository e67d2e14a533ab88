kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  install-disk: /dev/disk/by-id/ata-example
  install-layout: lvm
  install-passphrase: seven-green-herons
  secure-boot: true
  boot-order: disk

kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  install-layout: raid1
  install-disk: [{serial: A1}, {serial: B2}]
  install-passphrase: seven-green-herons
  packages: ["@core"]

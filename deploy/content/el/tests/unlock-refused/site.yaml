kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-passphrase: seven-green-herons
  install-unlock:
    tang:
      - {url: "http://192.0.2.7:7500/adv/", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}
      - {url: "http://localhost:7500", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}

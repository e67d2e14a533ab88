kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  install-passphrase: "it's $(secret) %s"
  install-unlock:
    tang: [{url: "http://192.0.2.7:7500/", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}]

kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: ["ssh-ed25519 AAAAC3Nz ana's key: $(id)", ssh-rsa AAAAB3Nz ben]
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  http-proxy: http://proxy.example.org:3128
  console: ttyS1,115200n8

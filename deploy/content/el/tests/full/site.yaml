kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  admin-user: ops
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  install-disk: [{serial: S4EVNX0N}, {size: 480GB}]
  install-layout: raid1
  install-passphrase: seven-green-herons
  domain: lab.example.org
  ntp-servers: [ntp.example.org]
  packages: [tmux]
  console: ttyS1,115200n8
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      right: {match: {macaddress: "52:54:00:00:00:02"}}
    bonds:
      bond0: {interfaces: [left], parameters: {mode: active-backup}, dhcp4: true}
    vlans:
      storage:
        id: 20
        link: right
        addresses: [198.51.100.10/24]
        routes: [{to: 203.0.113.0/24, via: 198.51.100.1}]
        nameservers: {addresses: [198.51.100.53]}

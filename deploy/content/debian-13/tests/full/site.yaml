kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana's $(laptop)"]
  admin-user: admin
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  install-layout: raid1
  install-disk: [{serial: A1}, {serial: B2}]
  install-passphrase: seven-green-herons
  timezone: Europe/Berlin
  locale: de_DE.UTF-8
  keyboard: de
  ntp-servers: [ntp1.example.org, ntp2.example.org]
  mirror: {debian-13: "https://packages.example.org:8443/linux/debian/"}
  http-proxy: http://proxy.example.org:3128
  packages: [tmux, chrony]
  domain: lab.example.org
  console: ttyS1,115200n8
  kernel-args: iommu=pt
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      right: {match: {macaddress: "52:54:00:00:00:02"}}
    bonds:
      bond0: {interfaces: [left, right], parameters: {mode: 802.3ad, lacp-rate: fast}, mtu: 9000, dhcp4: true}
    vlans:
      storage:
        id: 20
        link: bond0
        addresses: [198.51.100.10/24, "2001:db8::10/64"]
        routes: [{to: 203.0.113.0/24, via: 198.51.100.1, metric: 50}, {to: default, via: "2001:db8::1"}]
        nameservers: {addresses: [198.51.100.53], search: [example.org]}

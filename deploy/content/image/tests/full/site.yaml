kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana's key: $(id)"]
  admin-user: ops
  admin-password-hash: $5$example$adminadminadminadminadminadminadminadminadm
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  domain: lab.example.org
  timezone: Europe/Oslo
  locale: nb_NO.UTF-8
  keyboard: "no"
  ntp-servers: [ntp.example.org]
  mirror: {image: "http://packages.example.org/debian"}
  http-proxy: http://proxy.example.org:3128
  packages: [tmux, rsync]
  console: ttyS1,115200n8
  kernel-args: iommu=pt
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      right: {match: {macaddress: "52:54:00:00:00:0A"}}
    bonds:
      bond0: {interfaces: [left, right], parameters: {mode: 802.3ad}, dhcp4: true}
    vlans:
      storage:
        id: 20
        link: bond0
        addresses: [198.51.100.10/24, "2001:db8::10/64"]
        routes: [{to: default, via: 198.51.100.1, metric: 50}, {to: default, via: "2001:db8::1"}]

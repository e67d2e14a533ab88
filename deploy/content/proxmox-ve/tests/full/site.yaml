kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  root-password-hash: $5$example$rootrootrootrootrootrootrootrootrootrootroo
  install-layout: raid1
  install-disk: [{serial: S4EVNX0N}, /dev/sda]
  domain: lab.example.org
  keyboard: gb
  timezone: Europe/London
  console: ttyS1,115200n8
  network:
    ethernets:
      lan:
        match: {macaddress: "52:54:00:00:00:01"}
        addresses: [192.0.2.10/24]
        routes: [{to: default, via: 192.0.2.1}]
        nameservers: {addresses: [192.0.2.53]}

kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-interface: uplink
  network:
    ethernets:
      uplink:
        match: {macaddress: "52:54:00:00:00:02"}
        addresses: [192.0.2.10/32]
        routes: [{to: default, via: 198.51.100.1, on-link: true}]

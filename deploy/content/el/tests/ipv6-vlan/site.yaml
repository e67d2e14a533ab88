kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-interface: tagged
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      right: {match: {macaddress: "52:54:00:00:00:02"}}
    bonds:
      uplink: {interfaces: [left, right], parameters: {mode: 802.3ad}}
    vlans:
      tagged:
        id: 20
        link: uplink
        addresses: [192.0.2.10/24, "2001:db8:20::10/64"]
        routes: [{to: default, via: "2001:db8:20::1"}, {to: "2001:db8:30::/48", via: "fe80::2"}, {to: default, via: 192.0.2.1}]
        nameservers: {addresses: [192.0.2.53, "2001:db8:20::53"]}

# Each entry has one kind of fault, except `right`.
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  network:
    ethernets:
      eno1: {dhcp4: true}
      sources:
        addresses: [10.0.20.5/24, "2001:db8::5/64"]
        routes:
          - {to: 10.0.21.0/24, scope: link, from: 10.0.20.555}
          - {to: 10.0.22.0/24, scope: link, from: 10.0.20.0/24}
          - {to: 10.0.23.0/24, scope: link, from: "2001:db8::5"}
          - {to: default, via: "2001:db8::1", from: 10.0.20.5}
          - {to: 10.0.24.0/24, scope: link, from: 10.0.20.9}
      short: {dhcp4: true, routing-policy: [{from: 10.0.20/24}]}
      prefix: {dhcp4: true, routing-policy: [{from: 10.0.20.0/33}]}
      colons: {dhcp4: true, routing-policy: [{from: "2001:::5"}]}
      groups: {dhcp4: true, routing-policy: [{from: "2001:db8:5"}]}
      mixed: {dhcp4: true, routing-policy: [{from: 10.0.20.5, to: "2001:db8::/64"}]}
      table: {dhcp4: true, routing-policy: [{from: 10.0.20.5, table: 4294967296}]}
      tos260: {dhcp4: true, routing-policy: [{from: 10.0.20.5, type-of-service: 260}]}
      tos32: {dhcp4: true, routing-policy: [{from: 10.0.20.5, type-of-service: 32}]}
      only6: {addresses: ["2001:db8:1::5/64"], routing-policy: [{to: 10.0.20.0/24, table: 101}]}
      bare: {routing-policy: [{to: "2001:db8::/64", table: 101}]}
      right:
        dhcp4: true
        routes: [{to: 10.0.25.0/24, scope: link, from: 10.0.20.5/24}, {to: 10.0.26.0/24, scope: link, from: 192.0.2.10}]
        routing-policy:
          - {from: 0.0.0.0/0, to: 10.0.20.255/32, table: 4294967295, type-of-service: 28}
          - {from: "::/0", to: "2001:DB8:0:0:0:0:0:5/128", type-of-service: 184}
          - {from: "::1", to: "2001:db8::"}

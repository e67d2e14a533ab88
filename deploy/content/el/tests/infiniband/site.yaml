# InfiniBand by address and by name, with a partition and a bond, and two RoCE NICs in one subnet.
kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  network:
    ethernets:
      ibft0: {dhcp4: true}
      ib0:
        match: {macaddress: "80:00:02:08:FE:80:00:00:00:00:00:00:00:02:C9:03:00:31:78:F2"}
        infiniband-mode: connected
        mtu: 65520
        addresses: [10.0.8.5/24]
      ib0.800a: {addresses: [10.0.10.5/24]}
      ibp1s0: {}
      spare: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f4"}}
      roce0:
        addresses: [10.0.20.5/24]
        routes:
          - {to: 10.0.20.0/24, scope: link, from: 10.0.20.5, table: 101}
          - {to: default, via: 10.0.20.1, mtu: 1400, table: 101}
        routing-policy: [{from: 10.0.20.5, table: 101}]
      roce1:
        addresses: [10.0.20.6/24, "2001:db8:20::6/64"]
        routes: [{to: 10.0.20.0/24, scope: link, from: 10.0.20.6, table: 102}]
        routing-policy:
          - {from: 10.0.20.6, to: 10.0.20.0/24, table: "102", priority: 100, mark: 7, type-of-service: 16}
          - {from: "2001:db8:20::6", table: 102}
    bonds:
      storage: {interfaces: [ibp1s0, spare], parameters: {mode: active-backup, primary: spare}, addresses: [10.0.9.5/24]}

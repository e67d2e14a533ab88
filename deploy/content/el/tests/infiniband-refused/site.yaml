kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-interface: fabric
  network:
    ethernets:
      fabric: {match: {macaddress: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2"}, dhcp4: true}
      twin: {match: {macaddress: "a0:00:03:00:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2"}}
      short: {match: {macaddress: "52:54:00:00:00:01"}, infiniband-mode: datagram}
      long: {match: {name: ibp129s0f0d1}}
      long.8001: {}
      roce0:
        routes: [{to: 10.0.20.0/24, scope: link, from: $(reboot)}]
        routing-policy: [{from: $(reboot), table: 101}, {table: 101}, main]

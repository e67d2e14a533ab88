kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  install-layout: raid1
  install-late: missing
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:09"}, dhcp4: true}
    bonds:
      bond0: {interfaces: [left, right]}
    vlans:
      storage: {id: 20, link: bond1}

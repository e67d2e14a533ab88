kind: template
name: data-disk
contents: |
  {
    "ignition": {"version": "3.3.0"},
    "storage": {"filesystems": [{"device": "/dev/sda", "format": "xfs", "label": "data"}]}
  }
---
kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-disk: /dev/nvme0n1
  install-layout-hook: data-disk
  console: ttyS1,115200n8
  kernel-args: iommu=pt
  user-data: |
    {
      "ignition": {"version": "3.0.0"},
      "passwd": {"users": [{"name": "core", "sshAuthorizedKeys": ["ssh-ed25519 AAAA tenant"]}]},
      "storage": {"files": [{"path": "/etc/hostname", "contents": {"source": "data:,tenant"}}]}
    }
  network:
    ethernets:
      left: {match: {macaddress: "52:54:00:00:00:01"}}
      eno2: {}
    bonds:
      bond0: {interfaces: [left, eno2], parameters: {mode: active-backup, primary: eno2, up-delay: 200}}
    bridges:
      br0: {interfaces: [bond0], parameters: {stp: false, forward-delay: 4, priority: 100}, dhcp4: true}
    vlans:
      storage:
        id: 20
        link: bond0
        mtu: 9000
        addresses: [198.51.100.10/24, "2001:db8::10/64"]
        routes: [{to: 203.0.113.0/24, via: 192.0.2.1, on-link: true, metric: 50}, {to: default, via: "2001:db8::1"}]
        nameservers: {addresses: [198.51.100.53], search: [example.org]}

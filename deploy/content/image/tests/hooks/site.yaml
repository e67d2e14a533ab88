kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-layout-hook: my-layout
  packages-hook: my-packages
  network-hook: my-network
  install-late: my-script
---
kind: template
name: my-layout
contents: "mounts: [[LABEL=data, /srv]]"
---
kind: template
name: my-packages
contents: "package_upgrade: true"
---
kind: template
name: my-network
contents: "{version: 2, ethernets: {eno1: {dhcp6: true} } }"
---
kind: template
name: my-script
contents: "echo {{ machine.name }} >/etc/motd"

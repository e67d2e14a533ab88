kind: machine
name: m1
macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"]
params:
  ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
  install-layout-hook: layout
  packages-hook: packages
  network-hook: network
  install-late: late
---
kind: template
name: layout
contents: |
  d-i partman-auto/method string lvm
  d-i partman-auto/choose_recipe select multi
---
kind: template
name: packages
contents: tasksel tasksel/first multiselect standard, web-server
---
kind: template
name: network
contents: |
  auto @{{ machine.mac }}@
  iface @{{ machine.mac }}@ inet6 auto
---
kind: template
name: late
contents: |
  echo "it's {{ machine.name }}" >/etc/motd

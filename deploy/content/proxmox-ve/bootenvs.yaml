kind: bootenv
name: proxmox-ve
description: Installs Proxmox VE
system: proxmox-ve
installs: true
takes_layout: false
confirms_install: true
kernel_args: '{% include "proxmox-ve/kernel-args" %}'
checks: proxmox-ve/checks
files:
  - {path: start.sh, template: proxmox-ve/start.sh}
  - {path: install.sh, template: proxmox-ve/install.sh}
  - {path: answer.toml, template: proxmox-ve/answer.toml}
named_initrds:
  - {name: muster-start.sh, source: file, path: start.sh}
  - {name: muster-install.sh, source: file, path: install.sh}
  - {name: muster-answer.toml, source: file, path: answer.toml}
  - {name: proxmox.iso, source: iso}

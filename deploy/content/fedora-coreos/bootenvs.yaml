kind: bootenv
name: fedora-coreos
description: Installs Fedora CoreOS
system: fedora-coreos
installs: true
takes_layout: false
confirms_install: true
checks: fedora-coreos/checks
kernel_args: '{% include "fedora-coreos/kernel-args" %}'
files:
  - {path: live.ign, template: ignition/live.ign}
  - {path: install.sh, template: fedora-coreos/install.sh}
  - {path: config.ign, template: fedora-coreos/config.ign}
  # config.ign has this script in Base64. Here it can be read and checked.
  - {path: agent.sh, template: fedora-coreos/agent.sh}

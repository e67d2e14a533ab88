kind: bootenv
name: flatcar
description: Installs Flatcar Container Linux
system: flatcar
installs: true
takes_layout: false
confirms_install: true
checks: flatcar/checks
kernel_args: '{% include "flatcar/kernel-args" %}'
files:
  - {path: live.ign, template: ignition/live.ign}
  - {path: install.sh, template: flatcar/install.sh}
  - {path: config.ign, template: flatcar/config.ign}

kind: bootenv
name: talos
description: Installs Talos Linux
system: talos
installs: true
takes_layout: false
kernel_args: '{% include "talos/kernel-args" %}'
checks: talos/checks
files:
  - {path: config.yaml, template: talos/config.yaml}
final_file: config.yaml

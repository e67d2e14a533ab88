kind: bootenv
name: rocky-10
description: Installs Rocky Linux 10
system: rocky-10
installs: true
takes_layout: true
confirms_install: true
checks: el/checks
kernel_args: '{% include "el/kernel-args" %}'
files:
  - {path: ks.cfg, template: el/ks.cfg}
  - {path: encryption, template: el/encryption, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

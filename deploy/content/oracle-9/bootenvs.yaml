kind: bootenv
name: oracle-9
description: Installs Oracle Linux 9
system: oracle-9
installs: true
takes_layout: true
confirms_install: true
checks: el/checks
kernel_args: '{% include "el/kernel-args" %}'
files:
  - {path: ks.cfg, template: oracle-9/ks.cfg}
  - {path: encryption, template: el/encryption, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

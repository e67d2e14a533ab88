kind: bootenv
name: oracle-10
description: Installs Oracle Linux 10
system: oracle-10
installs: true
takes_layout: true
confirms_install: true
checks: el/checks
kernel_args: '{% include "el/kernel-args" %}'
files:
  - {path: ks.cfg, template: oracle-10/ks.cfg}
  - {path: encryption, template: el/encryption, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

kind: bootenv
name: alma-9
description: Installs AlmaLinux 9
system: alma-9
installs: true
takes_layout: true
confirms_install: true
checks: el/checks
kernel_args: '{% include "el/kernel-args" %}'
files:
  - {path: ks.cfg, template: el/ks.cfg}
  - {path: encryption, template: el/encryption, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

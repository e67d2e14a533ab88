kind: bootenv
name: rhel-9
description: Installs Red Hat Enterprise Linux 9
system: rhel-9
installs: true
takes_layout: true
confirms_install: true
checks: rhel-9/checks
kernel_args: '{% include "el/kernel-args" %}'
files:
  - {path: ks.cfg, template: rhel-9/ks.cfg}
  - {path: encryption, template: el/encryption, https_only: true}
  - {path: registration, template: el/registration, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

kind: bootenv
name: rhel-10
description: Installs Red Hat Enterprise Linux 10
system: rhel-10
installs: true
takes_layout: true
confirms_install: true
checks: rhel-10/checks
kernel_args: '{% include "el/kernel-args" %}'
files:
  - {path: ks.cfg, template: rhel-10/ks.cfg}
  - {path: encryption, template: el/encryption, https_only: true}
  - {path: registration, template: el/registration, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

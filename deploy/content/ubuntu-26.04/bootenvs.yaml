kind: bootenv
name: ubuntu-26.04
description: Installs Ubuntu Server 26.04
system: ubuntu-26.04
installs: true
takes_layout: true
confirms_install: true
checks: ubuntu/checks
kernel_args: '{% include "ubuntu/kernel-args" %}'
files:
  - {path: user-data, template: ubuntu/user-data}
  - {path: passphrase, template: common/passphrase, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

kind: bootenv
name: ubuntu-22.04
description: Installs Ubuntu Server 22.04
system: ubuntu-22.04
installs: true
takes_layout: true
confirms_install: true
checks: ubuntu/checks
kernel_args: '{% set datasource = "nocloud-net" %}{% include "ubuntu/kernel-args" %}'
files:
  - {path: user-data, template: ubuntu/user-data}
  - {path: passphrase, template: common/passphrase, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

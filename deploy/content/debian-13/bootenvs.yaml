kind: bootenv
name: debian-13
description: Installs Debian 13 (trixie)
system: debian-13
installs: true
takes_layout: false
confirms_install: true
kernel_args: '{% include "debian/kernel-args" %}'
checks: debian/checks
files:
  - {path: install.sh, template: debian/install.sh}
  - {path: preseed.cfg, template: debian/preseed.cfg}
  - {path: interfaces, template: debian/interfaces}
  - {path: late.sh, template: debian/late.sh}
  - {path: passphrase, template: common/passphrase, https_only: true}
  - {path: proxy-credentials, template: common/proxy-credentials, https_only: true}

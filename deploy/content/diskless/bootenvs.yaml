kind: bootenv
name: diskless
description: Runs your own OS from memory, and writes to no disk
system: diskless
diskless: true
# The digest keeps a kernel from getting the modules of a newer build.
kernel_args: >-
  muster.image=/media/{{ medium.name }}/root.squashfs{% if medium.sha256["root.squashfs"] %}?sha256={{ medium.sha256["root.squashfs"] }}{% endif %}
  muster.urls={{ machine.urls | join(sep=",") }} muster.token={{ machine.token }} muster.script=start.sh
  {% include "common/initrd-args" %}
files:
  - {path: start.sh, template: diskless/start.sh}
  - {path: setup.sh, template: diskless/setup.sh, https_only: true}
  - {path: host-key, template: diskless/host-key, https_only: true}
  - {path: user-data, template: image/user-data, https_only: true}
  - {path: network-config, template: image/network-config}
checks: diskless/checks

kind: bootenv
name: rescue
description: A Debian in memory, with SSH and tools to repair disks
system: rescue
# The digest keeps a kernel from getting the modules of a newer build.
kernel_args: >-
  muster.image=/media/{{ medium.name }}/root.squashfs{% if medium.sha256["root.squashfs"] %}?sha256={{ medium.sha256["root.squashfs"] }}{% endif %}
  muster.urls={{ machine.urls | join(sep=",") }} muster.token={{ machine.token }} muster.script=machine.sh
  {% include "common/initrd-args" %}
files:
  - {path: machine.sh, template: rescue/machine.sh}
  - {path: root-password-hash, template: rescue/root-password-hash}
checks: rescue/checks

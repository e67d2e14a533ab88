kind: bootenv
name: image
description: Writes a disk image or a root archive that cloud-init sets up
system: image
# meta-data is Muster's own file. So is the network-config at the long path, which has DHCP on the machine's cards.
# In place of a text with secrets, a file below seed/ has the word https_only. The installer then fetches the one above it.
kernel_args: >-
  {% if medium.facts.root -%}
  muster.image=/media/{{ medium.name }}/root.squashfs
  muster.urls={{ machine.urls | join(sep=",") }} muster.token={{ machine.token }} muster.script=install-root.sh
  {% else -%}
  muster.image=/media/{{ medium.name }}/disk.img.{{ "zst" if medium.sha256["disk.img.zst"] else "gz" }}
  muster.urls={{ machine.urls | join(sep=",") }} muster.token={{ machine.token }} muster.script=choose-disk.sh
  muster.seed=meta-data,seed/user-data,seed/vendor-data,{{ "seed/" if params.network or params["network-hook"] else "var/lib/cloud/seed/nocloud/" }}network-config
  {% if medium.facts.suite %}muster.files=boot/grub/grub.cfg {% endif -%}
  {% endif -%}
  {% include "common/initrd-args" %}
files:
  - {path: choose-disk.sh, template: image/choose-disk.sh}
  - {path: early.sh, template: image/early.sh, https_only: true}
  - {path: user-data, template: image/user-data, https_only: true}
  - {path: network-config, template: image/network-config, https_only: true}
  - {path: seed/user-data, template: image/seed/user-data}
  - {path: seed/vendor-data, template: image/vendor-data}
  - {path: seed/network-config, template: image/seed/network-config}
  - {path: boot/grub/grub.cfg, template: image/grub.cfg}
  - {path: install-root.sh, template: image/root/install.sh}
  - {path: passphrase, template: common/passphrase, https_only: true}
checks: image/checks
installs: true
takes_layout: true
confirms_install: true

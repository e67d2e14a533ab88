kind: bootenv
name: discovery
description: Says what the machine is made of, and waits
system: discovery
# A machine that nobody knows has no `machine`. The node puts its card into BOOTIF.
# It has the site's `console`. If that names the serial port of a PC, the firmware of an arm64 machine knows better.
kernel_args: >-
  muster.image=/media/{{ medium.name }}/muster-agent
  muster.urls={{ [it.url for it in nodes] | join(sep=",") }}
  muster.nodes={{ [it.https_url for it in nodes] | join(sep=",") }}
  muster.ca={{ ca_sha256 }}
  {% if machine is defined and machine.token is defined %}muster.token={{ machine.token }} {% endif -%}
  {% if ipv6 and not medium.facts.ipv6 -%}
  {{ throw(message="this discovery system was built by Muster 0.5.0 or earlier and has only IPv4; run `muster media add discovery` again") }}
  {%- endif %}{% include "common/ipv6-args" -%}
  BOOTIF=01-00-00-00-00-00-00 scsi_mod.scan=sync
  {% if machine is not defined and medium.arch == "arm64" and params.console and params.console is starting_with(pat="ttyS") -%}
  {{ params["kernel-args"] | default(value="") }}
  {%- else %}{% include "common/kernel-args" %}{% endif %}

{#- The user data, or else the param talos-config, with the common params merged in. Each document is written as JSON, which is valid YAML. -#}
{%- set text = params["user-data"] or params["talos-config"] or "" -%}
{%- if text in ["", "<secure>"] %}{{ text }}{% else -%}
{%- set documents = text | from_yaml(all=true) -%}
{%- set conflict %}{% include "talos/conflicts" %}{% endset -%}
{%- if conflict -%}
  {{ throw(message=("the user data " if params["user-data"] else "param `talos-config` ") ~ conflict) }}
{%- endif -%}
{%- set main = [document for document in documents if document.machine] | first -%}
{%- set others = [document for document in documents if not document.machine] -%}
{%- set kinds = [document.kind for document in others] -%}
{%- set link_kinds = ["LinkConfig", "BondConfig", "BridgeConfig", "VLANConfig", "DHCPv4Config", "DHCPv6Config"] -%}
{%- set network = main.machine.network or {} -%}

{#- `talosctl gen config` names /dev/sda by default, so the disk of the config never counts. -#}
{%- set chosen %}{% include "talos/disk" %}{% endset -%}
{%- set install = main.machine.install or {} -%}
{%- set install = {...install, "disk": none, "diskSelector": none, ...(chosen | from_yaml)} -%}
{%- set settings = {...main.machine, "install": install} -%}
{%- if params["http-proxy"] -%}
  {%- set proxy = params["http-proxy"] -%}
  {%- set settings = {...settings, "env": {"http_proxy": proxy, "https_proxy": proxy, ...(settings.env or {})} } -%}
{%- endif -%}
{{ {...main, "machine": settings} | json }}
{%- for document in others %}{% if document.kind != "HostnameConfig" or document.hostname %}
---
{{ document | json }}
{%- endif %}{% endfor %}

{%- if not network.hostname and not [document for document in others if document.kind == "HostnameConfig" and document.hostname] %}
{%- set domain %}{% include "common/domain" %}{% endset %}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: "{% include "common/hostname" %}{% if domain %}.{{ domain }}{% endif %}"
{%- endif %}

{%- if params["ntp-servers"] and not settings.time and "TimeSyncConfig" not in kinds %}
---
apiVersion: v1alpha1
kind: TimeSyncConfig
ntp: {servers: {{ params["ntp-servers"] | json }}}
{%- endif %}

{%- if params["network-hook"] %}
{%- for document in render(template=params["network-hook"]) | from_yaml(all=true) %}
---
{{ document | json }}
{%- endfor %}
# The network is from the template {{ params["network-hook"] | json }}.
{%- elif params.network %}{% include "talos/network" %}
{%- elif ipv6 and not network.interfaces and not [kind for kind in kinds if kind in link_kinds] %}
{#- By default, Talos uses only DHCPv4. #}
{%- set it = {"match": {"macaddress": ipv6.mac}, "dhcp6": true} %}
{%- set kind = "LinkConfig" %}
{%- set name = '"nic-boot"' %}
{%- include "talos/link" %}
{%- endif %}
{% endif -%}

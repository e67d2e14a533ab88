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
{%- set netplan = params.network if params.network and not params["network-hook"] else {} -%}
{%- set links = {...(netplan.ethernets or {}), ...(netplan.bonds or {}), ...(netplan.bridges or {}), ...(netplan.vlans or {})} -%}

{#- `talosctl gen config` names /dev/sda by default, so the disk of the config never counts. -#}
{%- set chosen %}{% include "talos/disk" %}{% endset -%}
{%- set disk = chosen | from_yaml -%}
{%- set settings = main.machine -%}
{%- if "UnattendedInstallConfig" not in kinds -%}
  {%- set choice = {"disk": disk.path or none, "diskSelector": disk if disk.serial or disk.wwid else none} -%}
  {%- set settings = {...settings, "install": {...(settings.install or {}), ...choice} } -%}
{%- endif -%}
{%- if params["http-proxy"] -%}
  {%- set proxy %}{% include "common/proxy-url" %}{% endset -%}
  {%- set no_proxy %}{% include "talos/no-proxy" %}{% endset -%}
  {%- set env = {"http_proxy": proxy, "https_proxy": proxy, "no_proxy": no_proxy, ...(settings.env or {})} -%}
  {%- set settings = {...settings, "env": env} -%}
{%- endif -%}
{%- set infiniband %}{% include "common/infiniband" %}{% endset -%}
{%- set kernel = settings.kernel or {} -%}
{%- if infiniband | from_yaml and "ib_ipoib" not in [module.name for module in kernel.modules or []] -%}
  {%- set settings = {...settings, "kernel": {...kernel, "modules": [...(kernel.modules or []), {"name": "ib_ipoib"}]} } -%}
{%- endif -%}
{{ {...main, "machine": settings} | json }}
{%- for document in others %}
{%- if document.kind == "UnattendedInstallConfig" %}
{%- set match %}{% include "talos/disk-match" %}{% endset %}
{%- set provisioning = {...(document.provisioning or {}), "diskSelector": {"match": match} } %}
---
{{ {...document, "provisioning": provisioning} | json }}
{%- elif document.kind != "ResolverConfig" and (document.kind != "HostnameConfig" or document.hostname) %}
---
{{ document | json }}
{%- endif %}
{%- endfor %}

{%- set resolver = [document for document in others if document.kind == "ResolverConfig"] | first or {} %}
{%- set hooked = render(template=params["network-hook"]) | from_yaml(all=true) if params["network-hook"] else [] %}
{#- Talos takes only one such document, and each config of 1.14 has one. #}
{%- set resolver = {...([document for document in hooked if document.kind == "ResolverConfig"] | first or {}), ...resolver} %}
{%- include "talos/resolver" %}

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

{%- if params["ca-certificates"] %}
{%- set certificates %}{% include "common/certificates" %}{% endset %}
---
apiVersion: v1alpha1
kind: TrustedRootsConfig
name: muster
certificates: {{ ((certificates | from_yaml | join(sep="\n")) ~ "\n") | json }}
{%- endif %}

{%- if params["answers-hook"] %}
{%- for document in render(template=params["answers-hook"]) | from_yaml(all=true) %}
{%- if document is not map or not document.kind %}
{{ throw(message="param `answers-hook` takes only Talos documents with a `kind`; put other settings into `talos-config`") }}
{%- endif %}
---
{{ document | json }}
{%- endfor %}
# Further documents are from the template {{ params["answers-hook"] | json }}.
{%- endif %}

{%- if params["network-hook"] %}
{%- for document in hooked %}{% if document.kind != "ResolverConfig" %}
---
{{ document | json }}
{%- endif %}{% endfor %}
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

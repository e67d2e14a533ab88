{#- InfiniBand for an image with netplan. In one with NetworkManager, image/network-manager.sh then replaces the rules. -#}
{%- set has_netplan = true -%}
{%- set infiniband %}{% include "common/infiniband" %}{% endset -%}
{%- set infiniband = infiniband | from_yaml -%}
cd /
{% include "common/infiniband.sh" -%}

{#- InfiniBand for an image with netplan or systemd-networkd. In one with NetworkManager, image/network-manager.sh then replaces the rules. -#}
{%- set has_networkd = medium.facts.network_by | default(value="") == "networkd" -%}
{%- set has_netplan = not has_networkd -%}
{%- set infiniband %}{% include "common/infiniband" %}{% endset -%}
{%- set infiniband = infiniband | from_yaml -%}
cd /
{% include "common/infiniband.sh" -%}

{#- Writes the param `network` as profiles of NetworkManager. The kickstart command knows no routes and only one address,
    and it would change the network of the installer too. -#}
{%- set cards = params.network.ethernets -%}
{%- set bonds = params.network.bonds | default(value={}) -%}
{%- set vlans = params.network.vlans | default(value={}) -%}
profiles=etc/NetworkManager/system-connections
mkdir -p $profiles etc/NetworkManager/conf.d
rm -f $profiles/*.nmconnection etc/sysconfig/network-scripts/ifcfg-*
printf '[main]\nno-auto-default=*\n' >etc/NetworkManager/conf.d/50-muster.conf
{%- for name, it in {...cards, ...bonds, ...vlans} %}
cat >$profiles/{{ name }}.nmconnection <<'END'
{% include "el/connection" %}END
{%- endfor %}
chmod 600 $profiles/*.nmconnection

{#- Writes the param `network` as NetworkManager profiles, into the OS whose root is the current directory. -#}
{%- set cards = params.network.ethernets -%}
{%- set bonds = params.network.bonds | default(value={}) -%}
{%- set vlans = params.network.vlans | default(value={}) -%}
{%- set bridges = params.network.bridges | default(value={}) -%}
{%- set infiniband %}{% include "common/infiniband" %}{% endset -%}
{%- set infiniband = infiniband | from_yaml -%}
{%- if infiniband %}{% include "common/infiniband.sh" %}{% endif -%}
profiles=etc/NetworkManager/system-connections
mkdir -p $profiles etc/NetworkManager/conf.d
rm -f $profiles/*.nmconnection etc/sysconfig/network-scripts/ifcfg-*
printf '[main]\nno-auto-default=*\n' >etc/NetworkManager/conf.d/50-muster.conf
{%- for name, it in {...cards, ...bonds, ...bridges, ...vlans} %}
cat >$profiles/{{ name }}.nmconnection <<'END'
{% include "common/connection" %}END
{%- endfor %}
{%- if [bond for bond in bonds | values if "primary" in bond.parameters | default(value={})] %}
{#- A bond knows its primary by name, and only the machine knows the names of its NICs. If a bond is up already, its
    members and VLANs all show its MAC. #}
for card in /sys/class/net/*; do
    [ -e "$card/device" ] || continue
    mac=$(cat "$card/bonding_slave/perm_hwaddr" 2>/dev/null || cat "$card/address")
    sed -i "s/^primary=@$mac@/primary=${card##*/}/" $profiles/*.nmconnection
done
sed -i '/^primary=@/d' $profiles/*.nmconnection
{%- endif %}
chmod 600 $profiles/*.nmconnection

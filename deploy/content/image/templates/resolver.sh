{#- Only systemd-resolved and NetworkManager pass the name servers of the param `network` on, and ifupdown reaches neither. -#}
{%- set links = {...params.network.ethernets, ...(params.network.bonds or {}), ...(params.network.bridges or {}), ...(params.network.vlans or {})} -%}
{%- set settings = [links[name].nameservers for name in links | keys | sort if links[name].nameservers] -%}
{%- set servers = [one.addresses | join(sep=" ") for one in settings if one.addresses] | join(sep=" ") -%}
{%- set domains = [one.search | join(sep=" ") for one in settings if one.search] | join(sep=" ") -%}
{%- if servers -%}
{%- if network_by != "ifupdown" -%}
systemctl -q is-enabled systemd-resolved 2>/dev/null || systemctl -q is-enabled NetworkManager 2>/dev/null ||
{% endif -%}
{
    rm -f /etc/resolv.conf
    printf 'nameserver %s\n' {{ servers | split(pat=" ") | unique | join(sep=" ") }} >/etc/resolv.conf
    {%- if domains %}
    echo search {{ domains | split(pat=" ") | unique | join(sep=" ") }} >>/etc/resolv.conf
    {%- endif %}
}
{%- endif -%}

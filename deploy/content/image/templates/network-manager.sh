{#- Without netplan, cloud-init translates the param `network` itself, and loses VLAN IDs, bond options and MACs. So an image
    with NetworkManager, as in the RHEL family, gets Muster's profiles in place of what cloud-init has written. -#}
{%- if not network_by -%}
{#- Nothing is known of a disk image, or of an older medium. -#}
if ! command -v netplan >/dev/null && systemctl -q is-enabled NetworkManager 2>/dev/null; then
{% endif -%}
cd /
echo 'network: {config: disabled}' >etc/cloud/cloud.cfg.d/99-muster-network.cfg
{#- These would rename the NICs at the next boot, and keep NetworkManager from writing resolv.conf. #}
rm -f etc/udev/rules.d/*-persistent-net*.rules etc/NetworkManager/conf.d/99-cloud-init.conf
{#- The RHEL family starts NetworkManager before this, and Debian after it. #}
running=$(systemctl is-active NetworkManager || true)
if [ "$running" = active ]; then
    {#- A profile that is only in memory would keep its NIC. #}
    for uuid in $(nmcli -g UUID,TYPE connection show | sed '/:loopback$/d; s/:.*//'); do
        nmcli connection delete uuid "$uuid" || true
    done
fi
{% include "common/connections.sh" -%}
! command -v restorecon >/dev/null || restorecon -R etc/NetworkManager
if [ "$running" = active ]; then
    nmcli general reload
    nmcli connection reload
    nm-online -q -t 90 || echo "the network is not up after 90 s" >&2
fi
{% if not network_by %}fi
{% endif -%}

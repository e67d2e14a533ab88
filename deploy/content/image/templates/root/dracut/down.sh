#!/bin/sh
# The OS sets up its own network. It would inherit the links, the addresses and all that is in /run.
systemctl stop 'systemd-networkd*' 'nm-*initrd.service' 'NetworkManager*'
for link in /sys/class/net/*/; do
    link=${link%/} link=${link##*/}
    [ "$link" != lo ] || continue
    if [ -e "/sys/class/net/$link/device" ]; then
        ip link set dev "$link" down
        ip address flush dev "$link"
        for setting in accept_ra addr_gen_mode disable_ipv6; do
            [ ! -e "/proc/sys/net/ipv6/conf/$link/$setting" ] ||
                cat "/proc/sys/net/ipv6/conf/default/$setting" >"/proc/sys/net/ipv6/conf/$link/$setting"
        done
    elif [ -e "/sys/class/net/$link" ]; then
        ip link delete dev "$link"
    fi
done
rm -rf /run/systemd/netif /run/systemd/network/*dracut* /run/networkd /run/NetworkManager

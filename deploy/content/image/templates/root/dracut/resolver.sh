#!/bin/sh
# The name servers may have changed since the install, so those of the lease come before the installer's.
{
    grep -s '^nameserver ' /run/NetworkManager/resolv.conf
    grep -s '^DNS=.' /run/systemd/netif/state | sed 's/ /\nnameserver /g; s/^DNS=/nameserver /'
    cat /etc/muster/resolv.conf
} >/etc/resolv.conf.new
# dracut has made a hard link of the two equal files, so this one must be replaced, not written.
mv /etc/resolv.conf.new /etc/resolv.conf

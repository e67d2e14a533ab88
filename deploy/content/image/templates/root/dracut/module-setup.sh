#!/bin/bash
# Written by Muster: lets Clevis reach its Tang servers, and leaves the network to the OS afterwards.
# shellcheck disable=SC2154 # dracut sets the variables.
check() { return 255; }

depends() { echo clevis-pin-tang; }

installkernel() { hostonly='' instmods bonding 8021q; }

install() {
    inst_multiple cat grep ip mv rm sed
    inst_hook initqueue/online 10 "$moddir/muster-resolver.sh"
    inst_hook cleanup 90 "$moddir/muster-down.sh"

    rm -f "$initdir/etc/resolv.conf"
    inst_simple "$moddir/resolv.conf" /etc/resolv.conf
    inst_simple "$moddir/resolv.conf" /etc/muster/resolv.conf
    mkdir -p "$initdir/etc/NetworkManager/conf.d"
    printf '%s\n' '[main]' rc-manager=unmanaged >"$initdir/etc/NetworkManager/conf.d/muster-resolver.conf"

    [ -d "$moddir/network" ] || return 0
    # A host-only initramfs has got the files of the OS.
    rm -f "$initdir"/etc/systemd/network/*.{netdev,network}
    mkdir -p "$initdir/etc/systemd/network"
    cp "$moddir"/network/* "$initdir/etc/systemd/network/"
    systemctl -q --root "$initdir" add-wants initrd.target systemd-networkd.service
}

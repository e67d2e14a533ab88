{#- Lets an initramfs of initramfs-tools open all encrypted volumes by Clevis. -#}
unlock_by_initramfs_tools() {
    # The OS itself would ask for the other volumes before it has a network.
    sed -i 's/ luks$/ luks,initramfs/' /target/etc/crypttab
    {%- if params["install-unlock"].tang %}
    # initramfs-tools knows no bonds, and names NICs that the installer names differently. So Muster's own script sets them up.
    tools=/target/etc/initramfs-tools
    mkdir -p $tools/muster $tools/hooks $tools/scripts/init-premount $tools/scripts/local-bottom
    muster_unlock_network | tr ' ' '\n' >$tools/muster/arguments
    cat /etc/resolv.conf >$tools/muster/resolv.conf
    install -m 644 network-arguments.sh $tools/muster/
    install /dev/stdin $tools/hooks/muster-network <<'END'
{% include "image/root/initramfs/hook" %}END
    install /dev/stdin $tools/scripts/init-premount/muster-network <<'END'
{% include "image/root/initramfs/up" %}END
    install /dev/stdin $tools/scripts/local-bottom/muster-network <<'END'
{% include "image/root/initramfs/down" %}END
    install /dev/stdin $tools/muster/lease <<'END'
{% include "image/root/initramfs/lease" %}END
    {%- endif %}
}

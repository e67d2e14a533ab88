{#- The initramfs of a root archive that has dracut, in any family. -#}
{%- if unlocks and params["install-unlock"].tang -%}
{% include "image/root/networkd.sh" %}
# The initramfs of each later kernel gets this module too.
unlock_by_dracut() {
    module=/target/usr/lib/dracut/modules.d/99muster-network
    rm -rf $module
    mkdir -p $module /target/etc/dracut.conf.d
    cat /etc/resolv.conf >$module/resolv.conf
    cat >$module/module-setup.sh <<'END'
{% include "image/root/dracut/module-setup.sh" %}END
    cat >$module/muster-resolver.sh <<'END'
{% include "image/root/dracut/resolver.sh" %}END
    cat >$module/muster-down.sh <<'END'
{% include "image/root/dracut/down.sh" %}END
    chmod +x $module/*.sh
    if [ ! -e /target/usr/sbin/NetworkManager ] && [ -e /target/lib/systemd/systemd-networkd ]; then
        write_networkd_files $module/network
        printf '%s\n' 'add_dracutmodules+=" clevis systemd-networkd "' 'omit_dracutmodules+=" network-manager "' \
            'kernel_cmdline+=" rd.neednet=1 "' >/target/etc/dracut.conf.d/muster-unlock.conf
    else
        muster_unlock_by_dracut /target
    fi
    echo 'add_dracutmodules+=" muster-network "' >>/target/etc/dracut.conf.d/muster-unlock.conf
}
{% elif unlocks -%}
unlock_by_dracut() { muster_unlock_by_dracut /target; }
{% endif %}
# Prints the kernel arguments that name the arrays and volumes. An initramfs that is not host-only starts no others, and
# Debian makes such a one for each new kernel.
dracut_arguments() {
    {
        cat "$muster_storage/erased/arguments"
        {%- if unlocks %}
        # Kept volumes too are opened while the initramfs has the network.
        muster_luks_arguments /target | tr ' ' '\n'
        {%- endif %}
    } | sort -u | paste -sd ' '
}

# The running kernel is not that of the archive, so dracut cannot tell which drivers this machine needs.
write_initramfs_by_dracut() {
    # Such an initramfs has no crypttab, and names each device like this.
    sed -i -E 's/^[^ ]+ UUID=([^ ]+)/luks-\1 UUID=\1/' /target/etc/crypttab
    {%- if unlocks %}
    unlock_by_dracut
    {%- endif %}
    for version in $(kernel_versions); do in_target dracut --force --no-hostonly --kver "$version"; done
}

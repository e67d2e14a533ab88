{#- Prepares the OS at /target for its first boot, with the files in the folder `seed`. Installs and diskless machines share this. -#}
# Removes what makes an OS behave as in a container. With /.dockerenv, systemd skips some services.
leave_container() {
    {%- if not medium.facts.image_digest %}
    [ -e /target/.dockerenv ] || return 0
    {%- endif %}
    rm -f /target/.dockerenv /target/usr/sbin/policy-rc.d /target/etc/dpkg/dpkg.cfg.d/docker-apt-speedup
    # Without a locale, cloud-init chooses one that has not been generated, and fails.
    if [ -e /target/etc/debian_version ] && ! grep -qs ^LANG= /target/etc/default/locale; then
        echo LANG=C.UTF-8 >>/target/etc/default/locale
    fi
    # A builder mounts its own files there, so an image cannot have the right ones.
    [ -s /target/etc/hosts ] || printf '%s localhost\n' 127.0.0.1 ::1 >/target/etc/hosts
    if [ -L /target/etc/systemd/system/dbus-org.freedesktop.resolve1.service ]; then
        ln -sf ../run/systemd/resolve/stub-resolv.conf /target/etc/resolv.conf
    fi
}

# Removes what the archive has of the machine on which it was made, and of MAAS.
configure_cloud_init() {
    settings=/target/etc/cloud/cloud.cfg.d seed=/target/var/lib/cloud/seed/nocloud
    rm -rf /target/curtin /target/var/lib/cloud/instance* /target/var/lib/cloud/seed /target/etc/ssh/ssh_host_* \
        /target/etc/cloud/cloud-init.disabled $settings/99-installer.cfg $settings/subiquity-disable-cloudinit-networking.cfg \
        /target/etc/netplan/00-installer-config*.yaml /target/etc/machine-id
    : >/target/etc/machine-id
    # The templates of packer-maas leave users with published passwords, who may use sudo.
    sed -i -E 's/^([^:]*):([^!*])/\1:!\2/' /target/etc/shadow
    mkdir -p $settings $seed
    cp seed/* $seed/
    chmod 600 $seed/*
    # cloud-init looks for its data source before /var is mounted.
    echo 'datasource: NoCloud' >/target/etc/cloud/ds-identify.cfg
    printf '%s\n' 'datasource_list: [NoCloud, None]' 'datasource: {NoCloud: {fs_label: null}}' 'growpart: {mode: "off"}' \
        'resize_rootfs: false' 'grub_dpkg: {enabled: false}' >$settings/99_zz_muster.cfg
}

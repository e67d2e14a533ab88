{#- Prepares the OS at /target for its first boot, with the files in the folder `seed`. Installs and diskless machines share this. -#}
os=/target
{% include "image/repair.sh" %}
leave_container() {
    undo_container {{ "yes" if medium.facts.image_digest else "''" }}
    set_missing_locale
}

configure_cloud_init() {
    forget_builder
    {%- if medium.facts.root %}
    # The initramfs needs these keys before the first boot. deploy/media/repair-keys.sh writes the script.
    [ ! -e /target/etc/muster/new-initramfs-keys ] || chroot /target sh /etc/muster/new-initramfs-keys
    {%- endif %}
    settings=/target/etc/cloud/cloud.cfg.d seed=/target/var/lib/cloud/seed/nocloud
    mkdir -p $settings $seed
    cp seed/* $seed/
    chmod 600 $seed/*
    # cloud-init looks for its data source before /var is mounted.
    echo 'datasource: NoCloud' >/target/etc/cloud/ds-identify.cfg
    printf '%s\n' 'datasource_list: [NoCloud, None]' 'datasource: {NoCloud: {fs_label: null}}' 'growpart: {mode: "off"}' \
        'resize_rootfs: false' 'grub_dpkg: {enabled: false}' >$settings/99_zz_muster.cfg
}

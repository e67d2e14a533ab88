{#- The initramfs and GRUB of Debian and Ubuntu. -#}
{%- set arguments %}{% include "common/kernel-args" %}{% endset -%}
mdadm_conf=/etc/mdadm/mdadm.conf
{%- if unlocks %}

{% include "image/root/unlock-initramfs.sh" %}
{%- endif %}

has_dracut() { [ -e /target/usr/bin/dracut ]; }

write_initramfs() {
    if has_dracut; then
        write_initramfs_by_dracut
        return
    fi
    {%- if unlocks %}
    unlock_by_initramfs_tools
    {%- endif %}
    mkdir -p /target/etc/initramfs-tools/conf.d
    echo RESUME=none >/target/etc/initramfs-tools/conf.d/resume
    for version in $(kernel_versions); do in_target update-initramfs -c -k "$version"; done
}

# stable_name DEVICE: prints a link to it that is the same at the next boot, if there is one.
stable_name() { { udevadm info --query=symlink --root "$1" | tr ' ' '\n' | grep /by-id/ || echo "$1"; } | head -n 1; }

write_boot_loader() {
    mkdir -p /target/etc/default/grub.d /target/boot/grub
    # Cloud images name their own root partition there. os-prober would mount the other disks. GRUB's graphical menu is
    # not seen on a serial console, and can hang without a screen.
    printf '%s\n' 'unset GRUB_FORCE_PARTUUID GRUB_DEVICE GRUB_DISABLE_LINUX_UUID' GRUB_DISABLE_OS_PROBER=true \
        '[ -n "$GRUB_TERMINAL$GRUB_TERMINAL_OUTPUT" ] || GRUB_TERMINAL=console' >/target/etc/default/grub.d/98-muster-install.cfg
    if has_dracut; then
        echo "GRUB_CMDLINE_LINUX=\"\$GRUB_CMDLINE_LINUX $(dracut_arguments)\"" >>/target/etc/default/grub.d/98-muster-install.cfg
    fi
    rm -f /target/boot/grub/device.map
    if [ $firmware = uefi ]; then
        vendor=debian
        ! grep -Eq '^ID(_LIKE)?=.*ubuntu' /target/usr/lib/os-release || vendor=ubuntu
        in_target grub-install --target="$(uname -m | sed s/aarch64/arm64/)-efi" --bootloader-id=$vendor --no-nvram
        # An update of GRUB would fail to make an entry for an array, and would put one ahead of the network.
        echo 'grub2 grub2/update_nvram boolean false' | in_target debconf-set-selections
        # Ubuntu's GRUB fails to update if this still names a partition of the machine on which the archive was made.
        names=$(stable_name "$(findmnt -n -o SOURCE /target/boot/efi)")
        echo "grub-common grub-efi/install_devices multiselect $names" | in_target debconf-set-selections
    else
        for disk in $system_disks; do in_target grub-install --target=i386-pc "$disk"; done
        names=$(for disk in $system_disks; do stable_name "$disk"; done | paste -s -d , | sed 's/,/, /g')
        echo "grub-pc grub-pc/install_devices multiselect $names" | in_target debconf-set-selections
    fi
    {%- set keep %}{% include "common/keep-args.sh" %}{% endset %}
    # shellcheck disable=SC1003 # The script is quoted twice.
    in_target sh -ec {{ keep | trim | shell }}
}

{#- The initramfs and GRUB of the RHEL family. -#}
{%- set arguments %}{% include "common/kernel-args" %}{% endset -%}
mdadm_conf=/etc/mdadm.conf

# The running kernel is not that of the archive, so dracut cannot tell which drivers this machine needs.
write_initramfs() {
    # Such an initramfs has no crypttab, and names each device like this.
    sed -i -E 's/^[^ ]+ UUID=([^ ]+)/luks-\1 UUID=\1/' /target/etc/crypttab
    {%- if unlocks %}
    muster_unlock_by_dracut /target
    # Kept volumes too are opened while the initramfs has the network.
    grep -v '^rd\.lvm' "$muster_storage/kept/arguments" >>"$muster_storage/erased/arguments" || true
    {%- endif %}
    in_target dracut --force --regenerate-all --no-hostonly
    # The files that this script has written have no SELinux labels. Those on kept disks keep theirs.
    : >/target/.autorelabel
    [ ! -d /target/etc/selinux ] ||
        sed -n 's,^\(/[^ ]*\) .*,\1,p' "$muster_storage/kept/recognised" >>/target/etc/selinux/fixfiles_exclude_dirs
}

write_boot_loader() {
    settings=/target/etc/default/grub
    # The archive's own arguments and boot entries name the volumes and paths of the machine on which it was made.
    touch $settings
    sed -i -E '/^GRUB_ENABLE_BLSCFG=/d; s/([ "])(root|resume|rd\.(lvm\.lv|md\.uuid|luks\.uuid))=[^ "]*/\1/g' $settings
    printf '%s\n' GRUB_ENABLE_BLSCFG=false GRUB_DISABLE_OS_PROBER=true \
        "GRUB_CMDLINE_LINUX=\"\$GRUB_CMDLINE_LINUX $(paste -sd ' ' "$muster_storage/erased/arguments") \""{{ arguments | shell | shell }} >>$settings
    rm -f /target/boot/grub2/device.map
    if [ $firmware = uefi ]; then
        # The signed loaders come with their packages, and read this file beside them.
        cp -rL archived-efi/EFI /target/boot/efi/
        printf '%s\n' "search --no-floppy --fs-uuid --set=boot $(findmnt -n -o UUID /target/boot)" \
            'set prefix=($boot)/grub2' 'configfile $prefix/grub.cfg' >"$(vendor_folder)/grub.cfg"
    else
        for disk in $system_disks; do in_target grub2-install --target=i386-pc "$disk"; done
    fi
    mkdir -p /target/boot/grub2
    # In version 8, this is a link into the EFI system partition.
    [ -e /target/boot/grub2/grubenv ] || rm -f /target/boot/grub2/grubenv
    in_target grub2-mkconfig -o /boot/grub2/grub.cfg
}

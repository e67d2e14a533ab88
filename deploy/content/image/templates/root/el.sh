{#- The initramfs and GRUB of the RHEL family. -#}
{%- set arguments %}{% include "common/kernel-args" %}{% endset -%}
mdadm_conf=/etc/mdadm.conf

write_initramfs() { write_initramfs_by_dracut; }

write_boot_loader() {
    settings=/target/etc/default/grub
    # The archive's own arguments and boot entries name the volumes and paths of the machine on which it was made.
    touch $settings
    sed -i -E '/^GRUB_ENABLE_BLSCFG=/d; s/([ "])(root|resume|rd\.(lvm\.lv|md\.uuid|luks\.uuid))=[^ "]*/\1/g' $settings
    printf '%s\n' GRUB_ENABLE_BLSCFG=false GRUB_DISABLE_OS_PROBER=true \
        "GRUB_CMDLINE_LINUX=\"\$GRUB_CMDLINE_LINUX $(dracut_arguments) \""{{ arguments | shell | shell }} >>$settings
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

{#- What is the same for all families of root archives. -#}
case $(uname -m) in aarch64) efi_arch=aa64 ;; *) efi_arch=x64 ;; esac

in_target() { chroot /target "$@"; }

# Prints the version of each kernel. Removed kernels leave folders in /lib/modules, and RHEL's rescue kernel has none.
kernel_versions() (
    for kernel in /target/boot/vmlinuz-*; do
        [ ! -d "/target/lib/modules/${kernel#*/vmlinuz-}" ] || echo "${kernel#*/vmlinuz-}"
    done
)

# Their options are left out, because `noexec` or `ro` would stop the install. FAT cannot take owners, so it comes later.
mount_target() {
    sort "$muster_storage/erased/mounts" | while read -r mount device type; do
        case $type in swap | vfat) continue ;; esac
        mkdir -p "/target$mount"
        mount -t "$type" "$device" "/target$mount"
    done
}

enter_target() {
    [ ! -d /target/boot/efi ] || mv /target/boot/efi archived-efi
    mkdir -p /target/boot/efi /target/dev /target/proc /target/sys /target/run
    mount -t vfat "$(sed -n 's,^/boot/efi \(.*\) vfat$,\1,p' "$muster_storage/erased/mounts")" /target/boot/efi
    for folder in dev proc sys run; do mount --rbind "/$folder" "/target/$folder"; done
}

leave_target() {
    umount --recursive /target
    sync
}

configure_storage() {
    {%- if medium.facts.network_by %}
    # `media add` has left only the lines that need no local disk.
    archived_fstab=$(grep -sv '^[[:space:]]*#' /target/etc/fstab || true)
    {%- endif %}
    rm -f /target/etc/fstab /target/etc/crypttab
    sort -k 2,2 "$muster_storage/erased/fstab" >/target/etc/fstab
    muster_mount_kept /target
    {%- if medium.facts.network_by %}
    # The layout wins where both have a mount point.
    archived_fstab=$(printf '%s\n' "$archived_fstab" | awk 'NR == FNR { taken[$2]; next } NF && !($2 in taken)' /target/etc/fstab -)
    printf '%s\n' "$archived_fstab" >>/target/etc/fstab
    {%- endif %}
    cat "$muster_storage"/*/crypttab >/target/etc/crypttab
    [ ! -d "/target${mdadm_conf%/*}" ] || { echo 'MAILADDR root'; cat "$muster_storage"/*/mdadm.conf; } >"/target$mdadm_conf"
    # LVM would see only the disks of the machine on which the archive was made.
    rm -f /target/etc/lvm/devices/system.devices
}

# Prints the folder of the EFI system partition that has the loaders of the OS.
vendor_folder() (
    for grub in /target/boot/efi/EFI/*/"grub$efi_arch.efi"; do
        case $grub in */BOOT/*) continue ;; esac
        dirname "$grub"
        break
    done
)

# Firmware that has lost its entries starts the fallback loader. Shim's own fallback would add one ahead of the network.
add_uefi_entries() {
    vendor=$(vendor_folder) fallback=/target/boot/efi/EFI/BOOT loader=shim$efi_arch.efi
    [ -e "$vendor/$loader" ] || loader=grub$efi_arch.efi
    rm -rf $fallback
    cp -r "$vendor" $fallback
    rm -f $fallback/fb$efi_arch.efi
    cp "$vendor/$loader" "$fallback/$(echo boot$efi_arch.efi | tr '[:lower:]' '[:upper:]')"
    {%- set efi = [partition for partition in system.partitions if partition.role == "efi"] | first %}
    # shellcheck disable=SC2086 # $system_disks is a list.
    muster_replace_boot_entries 'Installed by Muster' "\\EFI\\${vendor##*/}\\$loader" {{ efi.number }} $system_disks ||
        echo "The UEFI boot entry could not be added; check it in the firmware." >>"$muster_notes"
    muster_boot_order env
}

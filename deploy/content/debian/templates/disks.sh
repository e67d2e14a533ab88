{% set raid = params["install-layout"] | default(value="") == "raid1" and not params["install-layout-hook"] -%}
{% include "common/disks.sh" %}
{% include "common/confirm-install.sh" %}
{% if params["install-early"] %}{% include "common/early.sh" %}
{% endif -%}
{% if params["install-passphrase"] or params["proxy-credentials"] %}{% include "common/secret.sh" %}
{% endif -%}
# answer QUESTION VALUE: as a line of the preseed file, but it is not logged.
answer() {
    db_set "$1" "$2" || { db_register debian-installer/dummy "$1" && db_set "$1" "$2"; }
    db_fset "$1" seen true
}

# forget DISK: removes the marks of RAID, LVM and LUKS. The partitioner would start such volumes and then find them busy.
forget() {
    name=${1#/dev/}
    for part in /sys/block/$name/$name* /sys/block/$name; do
        [ -e "$part" ] || continue
        for array in "$part"/holders/md*; do
            [ ! -e "$array" ] || mdadm --stop "/dev/${array##*/}"
        done
        mdadm --zero-superblock "/dev/${part##*/}"
        [ ! -e "$part/partition" ] || [ "$(cat "$part/size")" -lt 2048 ] || dd if=/dev/zero "of=/dev/${part##*/}" bs=1M count=1
    done >/dev/null 2>&1
}
{% if raid %}
# partition DISK NUMBER: prints its device.
partition() {
    case $1 in *[0-9]) echo "$1p$2" ;; *) echo "$1$2" ;; esac
}

# plan_raid DISK DISK: each disk gets a partition for the boot loader, and its half of /boot and of /.
plan_raid() {
    loader='1 1 1 free $lvmignore{ } method{ biosgrub } .'
    [ ! -d /sys/firmware/efi ] || loader='538 538 538 free $lvmignore{ } method{ efi } format{ } .'
    halves='1024 1024 1024 raid $lvmignore{ } method{ raid } . 3000 10000 -1 raid $lvmignore{ } method{ raid } .'
    {%- if params["install-passphrase"] %}
    root='2000 10000 -1 ext4 $defaultignore{ } $lvmok{ } lv_name{ root } method{ format } format{ }'
    halves="$halves $root use_filesystem{ } filesystem{ ext4 } mountpoint{ / } ."
    {%- endif %}
    answer partman-auto/expert_recipe "raid1 : $loader $halves"
    answer partman-auto-raid/recipe "1 2 0 ext4 /boot $(partition "$1" 2)#$(partition "$2" 2) . \
1 2 0 {{ "crypto-lvm -" if params["install-passphrase"] else "ext4 /" }} $(partition "$1" 3)#$(partition "$2" 3) ."
}

# The installer fills only one EFI partition. The other one gets a copy, so that either disk boots alone.
copy_loader() {
    [ -d /sys/firmware/efi ] || return 0
    mkdir -p $files/efi
    for disk in $(cat $files/disks); do
        grep -q "^$(partition "$disk" 1) " /proc/mounts && continue
        must mount -t vfat "$(partition "$disk" 1)" $files/efi
        must cp -r /target/boot/efi/EFI $files/efi/
        must umount $files/efi
    done
    must sed -i '\, /boot/efi ,s/umask=0077/&,nofail/' /target/etc/fstab
}
{% endif %}
# The partitioner runs this whenever it starts, also after it has made a RAID.
stage_disks() {
    [ ! -e $files/disks ] || return 0
    {%- set repositories %}{% include "common/repositories" %}{% endset %}
    {%- if repositories | from_yaml | get(key="apt") %}
    faults=$(muster_apt_repository_faults)
    [ -z "$faults" ] || fail "$faults Nothing was erased."
    {%- endif %}
    {%- if params["install-early"] %}
    muster_early || stop "The script of param install-early has not succeeded. The installer has erased nothing."
    {%- endif %}
    disks=$(muster_disks 2>$files/why) || stop "$(cat $files/why)"
    {%- if params["install-passphrase"] %}
    passphrase=$(muster_secret passphrase) || stop "No node gave the passphrase by HTTPS. Nothing was erased."
    answer partman-crypto/passphrase "$passphrase"
    answer partman-crypto/passphrase-again "$passphrase"
    {%- endif %}
    muster_confirm_install 2>$files/why || stop "$(tail -n 1 $files/why)"
    set -- $disks
    echo "$*" >$files/disks
    muster_report "" "The installer erases $*"
    for disk; do forget "$disk"; done
    {%- if raid %}
    plan_raid "$@"
    {%- endif %}
    answer partman-auto/disk "$*"
    answer grub-installer/bootdev "$*"
}

# The partitioner of Debian 12 has just marked the EFI partitions of all disks for use, and would take the first one.
stage_other_disks() {
    for place in /var/lib/partman/devices/*; do
        case " $(cat $files/disks) " in *" $(cat "$place/device") "*) continue ;; esac
        for method in "$place"/*/method; do
            [ "$(cat "$method" 2>/dev/null)" != efi ] || rm "$method"
        done
    done
}

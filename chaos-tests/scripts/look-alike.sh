#!/usr/bin/env bash
# Makes images of Debian 13 that look like those of other distributions, and have the habits of real ones. Needs root.
#
#   look-alike.sh DIR
#
# leaves these files in DIR:
#   el.tar.zst                      a container image of the RHEL family: dracut, NetworkManager, SELinux, and no labels
#   el-two-kernels.tar.zst          the same with a second kernel, for which an emulated install would need minutes more
#   ubuntu.tar.zst                  Ubuntu 26.04: dracut, netplan and systemd-networkd
#   host-key.pub, kernel.version    the SSH host key that all three have, and the kernel that they should boot
#   update.deb, update.version      a newer kernel
#   vmlinuz, initrd.img, disk.img   Fedora CoreOS before its first boot: NetworkManager, and Ignition in the initrd
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
. "$scripts/../../deploy/media/assemble.sh"
. "$scripts/../../deploy/media/bootstrap.sh"

need mke2fs:e2fsprogs xz:xz-utils zstd:zstd
packages=$cache/look-alike-packages
"$scripts/look-alike-packages.sh" "$packages"
begin "$1" "$(cat "$packages/.stamp") $(date -r "$packages/.stamp" +%s)"

root=$work/root
kernel=$(ls "$packages/el/usr/lib/modules")
update=$(dpkg-deb --field "$packages/kernel.deb" Package | sed s/^linux-image-//)
# RPM takes this version for older than $kernel, because it has letters in place of a number. For `sort -V` it is newer.
old_kernel=6.12.el10.x86_64

in_root() { logged env -u TMPDIR LC_ALL=C unshare --mount --pid --fork --mount-proc --root "$root" "$@"; }

# write PATH LINE…
write() {
    mkdir -p "$(dirname "$root/$1")"
    printf '%s\n' "${@:2}" >"$root/$1"
}

# start_from NAME: copies a root, and spares an emulated machine what no story needs.
start_from() {
    local folder
    rm -rf "$root"
    cp -a "$packages/$1" "$root"
    for folder in drivers/{infiniband,net/ethernet,net/wwan,target} fs/{btrfs,ceph,nfs,nfsd,smb,xfs} net/{ceph,netfilter,sctp,sunrpc}; do
        rm -rf "$root/usr/lib/modules/$kernel/kernel/$folder"
        echo "path-exclude=/usr/lib/modules/*/kernel/$folder/*" >>"$root/etc/dpkg/dpkg.cfg.d/lab"
    done
    write etc/dracut.conf.d/lab.conf 'compress="zstd -1 -q"' do_strip=no early_microcode=no
    write etc/cloud/cloud.cfg.d/50-lab.cfg 'ssh_genkeytypes: [ed25519]'
    write etc/default/grub GRUB_TIMEOUT=0 GRUB_TERMINAL=console GRUB_DISABLE_RECOVERY=true
    write etc/locale.conf LANG=C.UTF-8
    # debootstrap has copied those of this host.
    write etc/hostname builder
    [ -L "$root/etc/resolv.conf" ] || : >"$root/etc/resolv.conf"
    in_root systemctl mask timers.target ldconfig.service
}

# The SSH host keys that the package has generated stay too.
add_habits_of_builders() {
    write etc/cloud/cloud.cfg.d/99-disable-network-config.cfg 'network: {config: disabled}'
    echo login | dd of="$root/var/log/lastlog" bs=1M seek=16 status=none
    # A kernel that was removed leaves its folder.
    write "usr/lib/modules/$old_kernel/modules.dep"
}

add_habits_of_containers() {
    write run/.containerenv
    in_root systemctl mask systemd-remount-fs.service systemd-logind.service getty.target console-getty.service \
        dev-hugepages.mount sys-fs-fuse-connections.mount
}

look_like_el() {
    rm -r "$root"/etc/debian_version "$root"/usr/lib/systemd/{,system/}systemd-networkd*
    write etc/redhat-release 'Look-alike release 10'
    ln -s grub-install "$root/usr/sbin/grub2-install"
    ln -s grub-mkconfig "$root/usr/sbin/grub2-mkconfig"
    mkdir -p "$root/boot/grub"
    ln -s grub "$root/boot/grub2"
}

# Debian's policy denies much that Red Hat's allows. So this one allows all that has a label, and adds nothing for the rest.
enforce_selinux() {
    in_root semodule --cil --extract base
    write lab.cil '(typeattribute labelled)' '(typeattributeset labelled (not (unlabeled_t)))' \
        "$(sed -n 's/^(class \([a-z0-9_]*\) .*/(allow domain labelled (\1 (all)))/p' "$root/base.cil")"
    in_root semodule --noreload --install lab.cil
    rm "$root"/{base,lab}.cil
    sed -i 's/^SELINUX=.*/SELINUX=enforcing/' "$root/etc/selinux/config"
    # Debian's kernel would choose AppArmor.
    echo GRUB_CMDLINE_LINUX=security=selinux >>"$root/etc/default/grub"
}

# The vendor's driver is the kernel's own without the mark of its signature, so the kernel shows it as tainted with E.
add_vendor_driver() {
    local driver=/lib/modules/$old_kernel/extra/vendor/virtio_net.ko links=$root/usr/lib/modules/$kernel/weak-updates/vendor
    mkdir -p "$root/usr${driver%/*}" "$links"
    xz --decompress <"$root/usr/lib/modules/$kernel/kernel/drivers/net/virtio_net.ko.xz" | head -c -28 >"$root/usr$driver"
    ln -s "$driver" "$links/"
    write etc/depmod.d/vendor.conf 'override virtio_net * weak-updates/vendor'
    write etc/modprobe.d/vendor.conf 'options virtio_net napi_weight=48'
}

# It is the update under another name, so a machine that boots it shows another version.
add_old_kernel() {
    dpkg-deb --extract "$packages/kernel.deb" "$work/update"
    cp -a "$work/update/usr/lib/modules/$update/." "$root/usr/lib/modules/$old_kernel"
    for file in vmlinuz config; do cp "$work/update/boot/$file-$update" "$root/boot/$file-$old_kernel"; done
    in_root depmod "$old_kernel"
}

# pack_root NAME: with the options of packer-maas.
pack_root() {
    in_root depmod "$kernel"
    tar --create --sparse --acls --xattrs --xattrs-exclude=security.selinux --directory "$root" . | zstd -q -1 >"$work/$1.tar.zst"
}

make_ignition_machine() {
    dpkg-deb --fsys-tarfile "$packages/ignition.deb" | tar --extract --directory "$root" --keep-directory-symlink
    write etc/cloud/cloud-init.disabled
    # Ignition leaves the keys in a file of its own, and units to the presets of a first boot.
    write etc/ssh/sshd_config.d/ignition.conf 'AuthorizedKeysFile .ssh/authorized_keys .ssh/authorized_keys.d/ignition'
    write usr/lib/systemd/system-preset/50-lab.preset 'disable *'
    write etc/machine-id uninitialized
    in_root systemctl mask systemd-firstboot.service
    in_root depmod "$kernel"
    in_root dracut --no-hostonly --add ignition --omit 'clevis clevis-pin-null clevis-pin-sss clevis-pin-tang clevis-pin-tpm2 lvm mdraid' \
        /initrd.img.new "$kernel"
    mv "$root/initrd.img.new" "$work/initrd.img"
    mv "$root/boot/vmlinuz-$kernel" "$work/vmlinuz"
    rm -f "$dir/disk.img"
    logged mke2fs -t ext4 -O ^has_journal -d "$root" "$dir/disk.img" 1G
}

start_from el
look_like_el
add_habits_of_builders
add_habits_of_containers
enforce_selinux
add_vendor_driver
pack_root el
add_old_kernel
pack_root el-two-kernels

start_from ubuntu
in_root systemctl enable systemd-networkd.service
add_habits_of_builders
pack_root ubuntu

start_from el
make_ignition_machine

cp "$packages/el/etc/ssh/ssh_host_ed25519_key.pub" "$work/host-key.pub"
cp "$packages/kernel.deb" "$work/update.deb"
printf %s "$kernel" >"$work/kernel.version"
printf %s "$update" >"$work/update.version"
finish {el,el-two-kernels,ubuntu}.tar.zst host-key.pub {kernel,update}.version update.deb vmlinuz initrd.img

#!/usr/bin/env bash
# Checks that a tar archive has a root file system that can be installed, and prints what the install needs to know.
#
#   root-archive.sh FILE [diskless]
#
#   root: gzip|xz|zstd|none    how it is compressed
#   root_sha256, root_bytes    its digest and its length
#   family: debian|el
#   kernel: VERSION            its oldest kernel, or for diskless machines its newest
#   kernel_in: boot|modules    whether that is in /boot, or only beside its modules
#   tools: WORD…               `bios` and `uefi` for its GRUB; shim, mdadm, lvm2, cryptsetup, xfsprogs, clevis and clevis-tpm2
#   sizes: /FOLDER=MIB…        the largest folders below /
#
# For the archive of a container image, it prints only `root`, and `container:` with the transport by which skopeo reads it.
#
# It only lists the archive, and unpacks nothing. A refusal ends with status 2. $MUSTER_ARCH is as in target.sh, and $NAME is
# what messages call the archive. $IS_CONTAINER is set for a flattened image.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/assemble.sh"
. "$here/target.sh"
export LC_ALL=C

file=$1 use=${2:-install}
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT

refuse() { echo "${NAME:-$file} $*" >&2; exit 2; }

# has PATTERN: whether a path in the archive matches. Programs and libraries may be below /usr.
has() { grep -Eq "^(usr/)?($1)\$" "$work/paths"; }

case $(od -An -tx1 -N 4 "$file" | tr -d ' ') in
    1f8b*) compression=gzip ;;
    fd377a58) compression=xz && need xz:xz-utils ;;
    28b52ffd) compression=zstd && need zstd:zstd ;;
    *) compression=none ;;
esac
tar --list --verbose --numeric-owner --force-local --file "$file" >"$work/listing" 2>"$work/errors" && [ -s "$work/listing" ] ||
    refuse "is no tar archive with gzip, xz or zstd, or is damaged; a disk image needs --disk. $(tail -n 1 "$work/errors")"
# The size is the third field, and the path the sixth.
awk '{ sub(/^\.?\//, "", $6); print $3, $6 }' "$work/listing" >"$work/files"
cut -d ' ' -f 2 "$work/files" >"$work/paths"

if has etc/debian_version; then
    family=debian grub=grub
elif has etc/redhat-release; then
    family=el grub=grub2
elif has 'manifest.json|oci-layout'; then
    if has manifest.json; then transport=docker-archive; else transport=oci-archive; fi
    printf 'root: %s\ncontainer: %s\n' $compression $transport
    exit
elif has '[^/]+/etc/os-release'; then
    refuse "has its files in a folder; pack it again with: tar -C FOLDER --numeric-owner --xattrs -czf root.tar.gz ."
else
    refuse "has no root file system of the Debian or the RHEL family"
fi

case $debian_arch in
    amd64) loader=lib64/ld-linux-x86-64.so.2 efi_platform=x86_64-efi ;;
    arm64) loader=lib/ld-linux-aarch64.so.1 efi_platform=arm64-efi ;;
esac
has $loader || refuse "is not for ${MUSTER_ARCH:-x86_64}; name its architecture with --arch"

tools=()
! { has s?bin/$grub-install && has lib/grub/i386-pc/kernel.img; } || tools+=(bios)
case $family in
    debian) ! { has s?bin/grub-install && has lib/grub/$efi_platform/kernel.img; } || tools+=(uefi) ;;
    el) ! has "boot/efi/EFI/[a-z]+/grub$efi_arch.efi" || tools+=(uefi) ;;
esac

lacking=()
version='[1-9][0-9A-Za-z.+_-]*' kernel_in=boot
kernels=$(sed -n "s,^boot/vmlinuz-\($version\)\$,\1,p" "$work/paths")
[ -n "$kernels" ] || kernel_in=modules kernels=$(sed -En "s,^(usr/)?lib/modules/($version)/vmlinuz\$,\2,p" "$work/paths")
[ -n "$kernels" ] || lacking+=("a kernel in /boot (install linux-image-$debian_arch or kernel; give packer-maas one with -var kernel=PACKAGE)")
if [ "$use" = diskless ]; then
    has lib/systemd/systemd || lacking+=("systemd")
else
    has 's?bin/(update-initramfs|dracut)' || lacking+=("initramfs-tools or dracut")
    [ ${#tools[@]} -gt 0 ] && has s?bin/$grub-mkconfig || lacking+=("GRUB")
    # Packages of Debian do not bring an init into a container image.
    [ -z "${IS_CONTAINER:-}" ] || has s?bin/init || lacking+=("an init (install systemd-sysv or systemd)")
fi
has bin/cloud-init || lacking+=("cloud-init")
[ ${#lacking[@]} = 0 ] || refuse "lacks $(printf '%s, ' "${lacking[@]}")so it would not boot or admit anybody; build it with these"

kernel=$(sort -V <<<"$kernels" | sed -n 1p)
[ "$use" != diskless ] || kernel=$(sort -V <<<"$kernels" | tail -n 1)
[ "${kernel%%.*}" -ge 4 ] || refuse "has the kernel $kernel, which cannot mount the file systems that Muster makes; use a disk image for such an OS"

! has "lib/shim/shim$efi_arch.efi.signed.*|boot/efi/EFI/[a-z]+/shim$efi_arch.efi" || tools+=(shim)
! has s?bin/mdadm || tools+=(mdadm)
! has s?bin/lvm || tools+=(lvm2)
! { has s?bin/cryptsetup && has 'share/initramfs-tools/hooks/cryptroot|bin/dracut'; } || tools+=(cryptsetup)
! has s?bin/xfs_repair || tools+=(xfsprogs)
if has bin/dracut; then unlocker='lib/dracut/modules.d/[0-9]+clevis/module-setup.sh'; else unlocker=share/initramfs-tools/hooks/clevis; fi
! { has bin/clevis-luks-bind && has "$unlocker"; } || tools+=(clevis)
! { has bin/clevis-encrypt-tpm2 && has bin/tpm2_createprimary; } || tools+=(clevis-tpm2)

# Each file takes whole blocks of 4 KiB.
sizes=$(awk '{ split($2, steps, "/"); blocks[steps[1]] += int(($1 + 4095) / 4096) }
    END { for (folder in blocks) if (folder ~ /^[a-z0-9_-]+$/) printf "%d /%s\n", blocks[folder] / 256, folder }' "$work/files" |
    sort -rn | awk 'NR <= 8 { printf "%s%s=%s", (NR > 1 ? " " : ""), $2, $1 }')

cat <<FACTS
root: $compression
root_sha256: $(sha256sum <"$file" | cut -d ' ' -f 1)
root_bytes: $(stat -L -c %s "$file")
family: $family
kernel: $kernel
kernel_in: $kernel_in
tools: ${tools[*]}
sizes: $sizes
FACTS

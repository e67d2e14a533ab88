#!/usr/bin/env bash
# Makes the ISO for `muster machines install --virtual-media`: iPXE for BIOS and UEFI, with room for a script. A node
# fills in the script of one machine when it serves the ISO to a BMC.
#
#   virtual-media.sh IPXE_ISO [DIR]
#
# writes DIR/virtual-media.iso. IPXE_ISO is the file ipxe.iso of Debian 13 or later. DIR is
# ${XDG_CACHE_HOME:-$HOME/.cache}/muster/virtual-media by default. The ISO is not signed for Secure Boot.
set -euo pipefail
# shellcheck source=deploy/media/assemble.sh
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"

# api/render/src/virtual_media/template.rs has the same two values.
MARKER=$'#!ipxe\n# muster: placeholder 1\n'
SCRIPT_BYTES=65536

fail() {
    echo "virtual-media.sh: $*" >&2
    exit 1
}

[ -f "${1:-}" ] || fail "usage: virtual-media.sh IPXE_ISO [DIR], for example with /usr/lib/ipxe/ipxe.iso"
source_iso=$1
need xorriso:xorriso mkfs.fat:dosfstools mcopy:mtools
begin "${2:-$cache/virtual-media}" "$(sha256sum <"$source_iso")"
mkdir -p "$work"/{cd,esp/EFI/BOOT}

# extract PATTERN TO: copies one file out of the source ISO.
extract() {
    xorriso -osirrox on -indev "$source_iso" -cpx "/$1" "$work/$2" >/dev/null 2>&1 ||
        fail "$source_iso has no file $1; use an ipxe.iso for both BIOS and UEFI"
    chmod u+w "$work/$2"
}

extract isolinux.bin cd/isolinux.bin
extract ldlinux.c32 cd/ldlinux.c32
extract 'ipxe.*krn' cd/ipxe.krn
extract '*.img' source.img
mcopy -i "$work/source.img" ::/efi/boot/bootx64.efi "$work/esp/EFI/BOOT/BOOTX64.EFI"
for feature in autoexec iflinkwait; do
    grep -q "$feature" "$work/esp/EFI/BOOT/BOOTX64.EFI" ||
        fail "the iPXE in $source_iso is too old to run a script from a CD; use the ipxe.iso of Debian 13 or later"
done

# Under UEFI, iPXE runs autoexec.ipxe from its own file system. Under BIOS, it runs its initrd.
script="${MARKER}prompt muster: upload this ISO as an artifact, and boot the copy that a node serves"$'\n#'
printf '%-*s\n' $((SCRIPT_BYTES - 1)) "$script" | tee "$work/cd/script" >"$work/esp/autoexec.ipxe"
cat >"$work/cd/isolinux.cfg" <<'CONFIG'
DEFAULT ipxe
LABEL ipxe
  KERNEL ipxe.krn
  INITRD script
CONFIG

# A new file system stores each file in one piece, so a node can replace the script without knowing FAT.
kibibytes=$(du -sk --apparent-size "$work/esp" | cut -f 1)
mkfs.fat -C "$work/cd/efi.img" $(((kibibytes / 256 + 2) * 256)) >/dev/null
mcopy -s -i "$work/cd/efi.img" "$work"/esp/* ::/
xorriso -report_about WARNING -as mkisofs -r -V MUSTER -o "$work/virtual-media.iso" \
    -c boot.cat -b isolinux.bin -no-emul-boot -boot-load-size 4 -boot-info-table \
    -eltorito-alt-boot -e efi.img -no-emul-boot "$work/cd"
finish virtual-media.iso
echo "virtual-media: made the ISO; now run: muster artifacts upload $dir/virtual-media.iso --path virtual-media.iso"

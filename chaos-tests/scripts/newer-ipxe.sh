#!/usr/bin/env bash
# Unpacks the iPXE of a later Debian than 12, so that the tests boot by it as well. It is not installed.
#
#   newer-ipxe.sh [DIR]        leaves undionly.kpxe, snponly.efi, ipxe-arm64.efi, ipxe.iso, and virtio.rom for emulated
#                        NICs in DIR; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/ipxe if not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh"

suite=trixie
begin "${1:-$cache/ipxe}" "$suite"
echo "ipxe: downloading the iPXE of Debian $suite with apt-get (unpacked, not installed)"
apt_of "$suite"
unpack "$work/root" ipxe ipxe-qemu
cp "$work"/root/usr/lib/ipxe/{undionly.kpxe,snponly.efi,ipxe-arm64.efi,ipxe.iso} "$work"
cp "$work/root/usr/share/qemu/efi-virtio.rom" "$work/virtio.rom"
finish undionly.kpxe snponly.efi ipxe-arm64.efi ipxe.iso virtio.rom
echo "ipxe: $dir has iPXE of Debian $suite"

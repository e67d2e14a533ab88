#!/usr/bin/env bash
# For tests only: makes stand-ins for some parts of debian-installer (udebs) out of ordinary packages. A package cache
# often lacks the udebs of the latest point release, and then no install gets as far as its disks.
#
#   stand-in-udebs.sh SUITE KERNEL DIR
#
# writes files that the lab's mirror serves in place of the archive's: one udeb with the modules of KERNEL and the tools
# for ext4, a list of udebs that names it, and a Release file without a signature. All scripts of the installer and all
# packages of the installed system still come from the archive.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh"

suite=$1 kernel=$2
begin "$3" "$suite" "$kernel"
apt_of "$suite"
dists=$(apt-get indextargets --format '$(REPO_URI)' | sed -n 1p)dists/$suite
list=main/debian-installer/binary-amd64/Packages
# The tests use neither NTFS nor XFS.
replaced='e2fsprogs-udeb|libmount1-udeb|ntfs-3g-udeb|xfsprogs-udeb'

root=$work/udeb
unpack "$root" e2fsprogs libext2fs2t64 libcom-err2 libmount1 libselinux1
rm -r "$root/usr/share" "$root"/usr/lib/{udev,systemd}
unpack "$work/kernel" "linux-image-$kernel"
(cd "$work/kernel" && cp -r --parents -t "$root" \
    "usr/lib/modules/$kernel"/kernel/{crypto,lib,drivers/{md,block/virtio_blk*},fs/{ext4,jbd2,mbcache*,efivarfs}})

mkdir -p "$root/DEBIAN" "$dir/dists/$suite/${list%/*}"
cat >"$root/DEBIAN/control" <<CONTROL
Package: stand-ins
Version: 1
Architecture: amd64
Maintainer: Muster <muster@example.org>
Priority: standard
Kernel-Version: $kernel
Provides: $(printf '%s-modules, ' btrfs crypto-dm efi ext2 ext3 ext4 jfs md scsi xfs)${replaced//|/, }
Description: parts of the installer, made of ordinary packages
CONTROL
udeb=$work/stand-ins.udeb
dpkg-deb -Zxz -z0 --build "$root" "$udeb" >/dev/null

digest() { "$1sum" "$2" | cut -d ' ' -f 1; }
cd "$dir/dists/$suite"
{
    curl -fsSL "$dists/$list.xz" | xz -d | awk -v RS= -v ORS='\n\n' "!/\nKernel-Version:/ && !/^Package: ($replaced)\n/"
    cat "$root/DEBIAN/control"
    printf '%s\n' "Filename: ${udeb##*/}" "Size: $(stat -c %s "$udeb")" \
        "MD5sum: $(digest md5 "$udeb")" "SHA256: $(digest sha256 "$udeb")" ""
} >"$list"
{
    curl -fsSL "$dists/Release" | grep -E '^(Origin|Suite|Codename|Architectures):'
    printf '%s\n' "Components: main" "SHA256:" " $(digest sha256 "$list") $(stat -c %s "$list") $list"
} >Release
finish stand-ins.udeb

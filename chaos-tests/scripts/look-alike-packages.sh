#!/usr/bin/env bash
# Installs the packages of Debian 13 from which look-alike.sh makes its images. Needs root.
#
#   look-alike-packages.sh DIR
#
# leaves the roots DIR/el and DIR/ubuntu, and DIR/ignition.deb. The roots have the second newest kernel for virtual
# machines, and DIR/kernel.deb is the newest.
# shellcheck disable=SC1091,SC2154 # assemble.sh sets dir and work.
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
. "$scripts/../../deploy/media/assemble.sh"
. "$scripts/../../deploy/media/bootstrap.sh"

common=(clevis-dracut clevis-luks clevis-systemd cloud-init cryptsetup dbus dosfstools dracut dracut-network e2fsprogs
    grub-pc iproute2 kmod libpam-systemd login lvm2 mdadm openssh-server systemd-cryptsetup systemd-sysv tzdata udev zstd)

need debootstrap:debootstrap
begin "$1"

# in_root NAME COMMAND…: with INITRD=No, no package spends time on an initramfs.
in_root() { logged env -u TMPDIR DEBIAN_FRONTEND=noninteractive LC_ALL=C INITRD=No chroot "$work/$1" "${@:2}"; }
add_packages() { in_root "$1" apt-get install --yes --no-install-recommends -o Acquire::Retries=3 "${@:2}"; }

# download PACKAGE FILE
download() {
    in_root el sh -ec "cd /tmp && apt-get download $1"
    mv "$work/el/tmp/$1"_*.deb "$work/$2"
}

echo "look-alike-packages: installing Debian 13 with debootstrap; this takes some minutes"
mkdir -p "$work/el/etc/dpkg/dpkg.cfg.d"
printf '%s\n' force-unsafe-io path-exclude=/usr/share/{doc,info,locale,man}/'*' >"$work/el/etc/dpkg/dpkg.cfg.d/lab"
archive=$(archive_of Debian)
logged debootstrap --variant=minbase trixie "$work/el" ${archive:+"$archive"}
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$work/el/usr/sbin/policy-rc.d"

in_root el apt-get update -o Acquire::Languages=none
mapfile -t kernels < <(chroot "$work/el" apt-cache pkgnames linux-image-6 | grep -- '-cloud-amd64$' | sort -rV)
[ ${#kernels[@]} -ge 2 ] || { echo "$0: an update needs two kernels, but Debian 13 has only ${kernels[*]}" >&2; exit 1; }
download "${kernels[0]}" kernel.deb
download ignition ignition.deb
add_packages el "${common[@]}" "${kernels[1]}"
in_root el apt-get clean

cp -a "$work/el" "$work/ubuntu"
add_packages el network-manager policycoreutils selinux-policy-default
add_packages ubuntu netplan.io systemd-resolved
for name in el ubuntu; do
    in_root $name apt-get clean
    rm -rf "${dir:?}/$name" "$work/$name"/{var/lib/apt/lists,usr/share/{doc,info,locale,man}}/*
    mv "$work/$name" "$dir/"
done
finish kernel.deb ignition.deb

#!/usr/bin/env bash
# Makes a minimal Debian 12 that boots and runs SSH, for testing packages.
#
#   clean-debian.sh [DIR]  leaves DIR/root; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/clean-root if not
#                        given. What is tried in it goes into an overlay.
#
# Root can log in from one copy to another. The recommended packages are in apt's cache, so installing them needs no
# network.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

begin "${1:-$cache/clean-root}"
root=$work/root

echo "clean-root: downloading and unpacking Debian 12 with debootstrap"
# Ansible needs Python. ca-certificates is left out, because muster must work without it.
include=systemd-sysv,dbus,iproute2,openssh-server,openssh-client,python3-apt
debootstrap --variant=minbase --include=$include bookworm "$root" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }

echo 'APT::Get::Assume-Yes "true";' >"$root/etc/apt/apt.conf.d/unattended"
chroot "$root" apt-get clean
chroot "$root" apt-get install --download-only -qq ipxe >/dev/null

mkdir -p -m 700 "$root/root/.ssh"
ssh-keygen -q -t ed25519 -N '' -C tried -f "$root/root/.ssh/id_ed25519"
cp "$root/root/.ssh/id_ed25519.pub" "$root/root/.ssh/authorized_keys"
echo 'StrictHostKeyChecking accept-new' >"$root/root/.ssh/config"
# systemd makes a new one at the first start.
: >"$root/etc/machine-id"

rm -rf "$dir/root"
mv "$root" "$dir/root"
echo "$stamp" >"$dir/.stamp"

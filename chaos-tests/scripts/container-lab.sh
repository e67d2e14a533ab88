#!/usr/bin/env bash
# Makes a Debian 12 with Docker for a machine of kubernetes-machine.sh, and a base for the container image. The lab has
# no registry, so debootstrap makes that base too.
#
#   container-lab.sh [DIR]  leaves DIR/root and DIR/programs/base.tar; DIR is
#                           ${XDG_CACHE_HOME:-$HOME/.cache}/muster/container-lab if not given
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
. "$scripts/../../deploy/media/assemble.sh"
. "$scripts/debian-archive.sh"
. "$scripts/machine-root.sh"

# What the Containerfile installs.
for_image=(systemd-standalone-sysusers ipxe libcap2-bin openssh-client)

need debootstrap:debootstrap dpkg-scanpackages:dpkg-dev
begin "${1:-$cache/container-lab}" "$(cat "$scripts/machine-root.sh")"

echo "container-lab: downloading and unpacking Debian 12 with debootstrap"
root=$work/base
bootstrap
cp --archive "$work/base" "$work/root"
make_repository "${for_image[@]}"
mkdir "$work/programs"
tar --create --file "$work/programs/base.tar" --directory "$root" .

root=$work/root
install_stopped systemd-sysv dbus iproute2 procps kmod iptables docker.io
leave_kernel_alone
rm -f "$root/var/lib/dbus/machine-id"
: >"$root/etc/machine-id"
mkdir -p "$root/opt/lab" "$root/etc/docker"
# Overlays can be made only in the plain folders of a machine.
echo '{"data-root": "/var/lib/containerd/docker"}' >"$root/etc/docker/daemon.json"
# Debian 12 has only the first version of Compose.
apt_of trixie
unpack "$work/compose" docker-compose
install -D "$work/compose/usr/libexec/docker/cli-plugins/docker-compose" "$root/usr/libexec/docker/cli-plugins/docker-compose"

rm -rf "${dir:?}"/{root,programs}
mv "$root" "$work/programs" "$dir"
finish

#!/usr/bin/env bash
# Unpacks the programs that read a machine's metadata at first boot: Ignition, the cloud-init of Debian 12 and a later
# one. Each cloud-init gets its own root. They are not installed, because cloud-init would reconfigure the host.
#
#   metadata-readers.sh [DIR]     leaves DIR/bookworm and DIR/trixie; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/readers if
#                        not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh"

begin "${1:-$cache/readers}" "$(cat "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh")"
echo "readers: downloading cloud-init and Ignition with apt-get (unpacked, not installed)"
for suite in bookworm trixie; do
    apt_of $suite
    unpack_root "$work/$suite" cloud-init ignition ifupdown iproute2 isc-dhcp-client openssh-client
    rm -rf "${dir:?}/$suite"
    mv "$work/$suite" "$dir/$suite"
done
finish

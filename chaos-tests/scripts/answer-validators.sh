#!/usr/bin/env bash
# Gets the programs with which the tests check answer files: netplan and NetworkManager in a root of their own, and
# ksvalidator. They are not installed: the first two would take over the network of the host.
#
#   answer-validators.sh [DIR]     leaves DIR/root and DIR/python; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/validators if
#                           not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh"

begin "${1:-$cache/validators}" "$(cat "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh")"
echo "validators: downloading netplan and NetworkManager with apt-get (unpacked, not installed), pykickstart with pip"
apt_of bookworm
unpack_root "$work/root" netplan.io network-manager
rm -rf "${dir:?}/root"
mv "$work/root" "$dir/root"
python3 -m venv --clear "$dir/python"
"$dir/python/bin/pip" install --quiet --disable-pip-version-check pykickstart==3.78 'PyYAML==6.*'
finish

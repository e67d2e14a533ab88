#!/usr/bin/env bash
# Gets Cobbler, with whose kickstarts the tests compare those of an import.
#
#   cobbler.sh [DIR]     leaves DIR/python; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/cobbler if not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

begin "${1:-$cache/cobbler}"
echo "cobbler: downloading Cobbler with pip"
python3 -m venv --clear "$dir/python"
pip() { "$dir/python/bin/pip" install --quiet --disable-pip-version-check "$@"; }
pip 'CT3==3.4.*' distro dnspython file-magic netaddr pyyaml requests schema
# The rest of what it asks for is for its web server.
pip --no-deps 'cobbler==3.3.10'
finish

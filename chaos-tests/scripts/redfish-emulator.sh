#!/usr/bin/env bash
# Gets OpenStack's Redfish emulator, against which the tests switch a machine.
#
#   redfish-emulator.sh [DIR]     leaves DIR/python; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/sushy if not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

begin "${1:-$cache/sushy}"
echo "sushy: downloading sushy-tools and AsyncSSH with pip"
python3 -m venv --clear "$dir/python"
"$dir/python/bin/pip" install --quiet --disable-pip-version-check 'sushy-tools==2.2.*' 'asyncssh==2.*'
finish

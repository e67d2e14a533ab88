#!/usr/bin/env bash
# Gets the certified OpenID Connect provider against which the tests sign on.
#
#   oidc-provider.sh [DIR]     leaves DIR/node_modules; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/provider if not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

begin "${1:-$cache/provider}"
echo "provider: downloading oidc-provider with npm"
npm install --prefix "$work" --loglevel error --ignore-scripts --no-audit --no-fund --no-update-notifier oidc-provider@9.17.0
rm -rf "${dir:?}/node_modules"
mv "$work/node_modules" "$dir/node_modules"
finish

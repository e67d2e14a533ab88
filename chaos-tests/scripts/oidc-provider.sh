#!/usr/bin/env bash
# Gets the certified OpenID Connect provider against which the tests sign on. Version 8 is the last one that runs on the
# Node.js of Debian 12.
#
#   oidc-provider.sh [DIR]     leaves DIR/node_modules; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/provider if not given
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

need node:nodejs npm:npm
begin "${1:-$cache/provider}"
echo "provider: downloading oidc-provider with npm"
npm install --prefix "$work" --loglevel error --ignore-scripts --no-audit --no-fund --no-update-notifier oidc-provider@8.8.1
rm -rf "${dir:?}/node_modules"
mv "$work/node_modules" "$dir/node_modules"
finish

#!/usr/bin/env bash
# Gets OpenTofu from conda-forge.
#
#   opentofu.sh [DIR]    leaves DIR/tofu; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/opentofu if not given
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

version=1.11.5

begin "${1:-$cache/opentofu}"
if ! command -v micromamba >/dev/null; then
    echo "$(basename "$0"): micromamba is missing; install it from conda-forge, and put it into PATH" >&2
    exit 1
fi
echo "opentofu: downloading version $version with micromamba"
micromamba create --yes --quiet --no-deps --override-channels --channel conda-forge --prefix "$work/conda" \
    "opentofu=$version" >/dev/null
install -t "$dir" "$work/conda/bin/tofu"
finish

#!/usr/bin/env bash
# Gets talosctl from conda-forge.
#
#   talosctl.sh [DIR]    leaves DIR/talosctl; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/talosctl if not given
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"

version=1.12.6

begin "${1:-$cache/talosctl}"
if ! command -v micromamba >/dev/null; then
    echo "$(basename "$0"): micromamba is missing; install it from conda-forge, and put it into PATH" >&2
    exit 1
fi
echo "talosctl: downloading version $version with micromamba"
micromamba create --yes --quiet --no-deps --override-channels --channel conda-forge --prefix "$work/conda" \
    "talosctl=$version" >/dev/null
install -t "$dir" "$work/conda/bin/talosctl"
finish

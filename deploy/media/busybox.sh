#!/usr/bin/env bash
# Prints the path of Debian's static busybox for this host. It is downloaded once, and not installed.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"

if [ ! -x "$cache/busybox" ]; then
    mkdir -p "$cache"
    work=$(mktemp -d -p "$cache")
    trap 'rm -rf "$work"' EXIT
    unpack "$work/files" busybox-static >&2
    mv "$(find "$work/files" -type f -path '*/bin/busybox')" "$cache/busybox"
fi
echo "$cache/busybox"

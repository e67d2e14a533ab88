#!/usr/bin/env bash
# Builds the media `discovery`, `rescue` and `image` as archives, which `muster media import` takes on any Linux. Needs
# root on Debian.
#
#   media.sh AGENT DIR VERSION [ARCH]    writes DIR/muster-MEDIUM-VERSION-ARCH.tar
#
# ARCH is x86_64, the default, or arm64. For arm64 there is no `image`, because Muster builds no disk image for it.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
AGENT=$(realpath "$1")
export AGENT MUSTER_ARCH=${4:-x86_64}
dir=$2 version=$3
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT

# pack MEDIUM RECIPE. The large files are compressed already.
pack() {
    mkdir "$work/$1"
    "$here/../media/medium.sh" "$2" "$work/$1"
    tar --create --file "$dir/muster-$1-$version-$MUSTER_ARCH.tar" --directory "$work/$1" \
        --sort=name --owner=0 --group=0 --numeric-owner .
}

mkdir -p "$dir"
pack discovery discovery
pack rescue live
[ "$MUSTER_ARCH" != x86_64 ] || pack image disk

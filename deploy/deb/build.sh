#!/usr/bin/env bash
# Makes the Debian package muster_VERSION_ARCHITECTURE.deb from a binary that was built before, and the agent of
# `make agent`, or the one that MUSTER_AGENT names.
#
#   build.sh BINARY DIR [ARGUMENT…]   writes the package to DIR and prints its path. The arguments go to
#                                     cargo-deb (`--deb-version 1.2.3`, `--fast`).
set -euo pipefail
binary=$(realpath "$1")
mkdir -p "$2"
dir=$(realpath "$2")
shift 2
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# cargo-deb takes the binary from a target directory, so it gets a copy.
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir "$stage/release"
cp "$binary" "$stage/release/muster"
cp "${MUSTER_AGENT:-target/bin/muster-agent}" "$stage/release/muster-agent"
# A release binary has no symbols, and is packed as it is: the package has the very binary that was tested.
for program in "$stage"/release/*; do
    [[ $(readelf --sections "$program") != *.symtab* ]] || strip "$program"
done

for shell in bash zsh fish; do
    "$binary" completion "$shell" >"$stage/release/completion.$shell"
done
"$binary" manual --dir "$stage/release/man"
gzip -9 --no-name "$stage/release/man"/*.1
python3 -B deploy/build/manual.py "$stage/release/html"

export CARGO_TARGET_DIR=$stage
"$(deploy/build/tool.sh cargo-deb)" deb --package muster-node --no-build --no-strip --quiet --output "$dir" "$@"

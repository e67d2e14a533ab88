#!/usr/bin/env bash
# Builds the last released version, which upgrades are tested from, with the checks that a released
# binary leaves out; prints the path of its binary, which is kept outside the clone.
#
# With --kept it builds nothing, and fails when it is not there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

read -r version commit < <(grep -v '^#' deploy/releases | tail -n 1)
kept="${XDG_CACHE_HOME:-$HOME/.cache}/muster/releases/$commit"
binary="$kept/muster"
if [ ! -x "$binary" ] && [ "${1:-}" = --kept ]; then
    echo "previous: $version is not built; run \`make previous\`" >&2
    exit 1
fi
if [ ! -x "$binary" ]; then
    git cat-file -e "$commit^{commit}" 2>/dev/null || {
        echo "previous: this clone lacks $version ($commit); get it by \`git fetch --unshallow\`" >&2
        exit 1
    }
    echo "previous: building $version ($commit)" >&2
    source="$kept/source"
    rm -rf "$source"
    mkdir -p "$source"
    git archive "$commit" | tar -x -C "$source"

    # It keeps the dependencies that it was released with. Those that have not changed since are compiled already: it
    # gets the present profiles and, because there is an example, the features that tests want.
    sed -i '/^\[profile/,$d' "$source/Cargo.toml"
    sed -n '/^\[profile/,$p' Cargo.toml >>"$source/Cargo.toml"
    # Only the simulation needs these optimised.
    sed -i '/^\[profile.dev.package\]/a muster-model.opt-level = 0\nmuster-storage.opt-level = 0\nmuster-raft.opt-level = 0' \
        "$source/Cargo.toml"
    # Cargo cannot tell two versions of a patched crate apart in one target directory.
    rm -rf "${source:?}/node/patches"
    cp -a node/patches "$source/node/patches"
    mkdir -p "$source/node/examples"
    printf '//! Nothing.\nfn main() {}\n' >"$source/node/examples/nothing.rs"
    target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
    CARGO_INCREMENTAL=0 cargo build --quiet --manifest-path "$source/Cargo.toml" --target-dir "$target" --workspace \
        --bin muster --example nothing >&2
    cp "$target/debug/muster" "$binary.part"
    mv "$binary.part" "$binary"
    rm -rf "$source"
fi
echo "$binary"

#!/usr/bin/env bash
# Builds the agent for arm64 machines, as a static program: `make agent-arm64`. It is linked by Debian's cross compiler.
#
# Rust needs its library for that target: `rustup target add aarch64-unknown-linux-gnu`. Where it is missing and
# `micromamba` is installed, this takes conda-forge's Rust instead. That one is older than the rest of Muster needs, so the
# agent and muster-agent-protocol have its version as their `rust-version`, and use no other crate of Muster.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
target=aarch64-unknown-linux-gnu
conda_version=1.94
cargo=cargo

if ! compgen -G "$(rustc --print target-libdir --target $target)/libstd-*" >/dev/null; then
    prefix=${XDG_CACHE_HOME:-$HOME/.cache}/muster/tools/rust-arm64-$conda_version
    if [ ! -e "$prefix/.complete" ]; then
        command -v micromamba >/dev/null ||
            { echo "agent-arm64: Rust has no library for arm64; run: rustup target add $target" >&2; exit 1; }
        rm -rf "$prefix"
        micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$prefix" \
            "rust=$conda_version" "rust-std-$target=$conda_version"
        touch "$prefix/.complete"
    fi
    cargo=$prefix/bin/cargo
    export RUSTC=$prefix/bin/rustc
fi

# A directory of its own, because another compiler would replace what the usual one has built.
build=${CARGO_TARGET_DIR:-target}/arm64
CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc \
    "$cargo" rustc ${LOCKED:+"$LOCKED"} --quiet --profile agent --package muster-agent --target $target --target-dir "$build" \
    -- -C target-feature=+crt-static
install -D -m 755 -C "$build/$target/agent/muster-agent" target/bin/muster-agent-arm64

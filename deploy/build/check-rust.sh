#!/usr/bin/env bash
# Fails at once if the Rust toolchain is missing or too old. Cargo would say so only after RocksDB is compiled.
set -euo pipefail
manifest=$(dirname "${BASH_SOURCE[0]}")/../../Cargo.toml
needed=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' "$manifest")

if ! command -v cargo >/dev/null || ! found=$(rustc --version 2>/dev/null | cut -d ' ' -f 2); then
    echo "make: Rust is missing; install $needed or later with rustup" >&2
    exit 1
fi
if ! printf '%s\n' "$needed" "$found" | sort --version-sort --check=quiet; then
    echo "make: Rust $found is too old; install $needed or later, for example with \`rustup update stable\`" >&2
    exit 1
fi

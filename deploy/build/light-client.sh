#!/usr/bin/env bash
# Checks that the client and the command line depend on neither RocksDB nor openraft, so that they build on a laptop.
set -euo pipefail

crates=$(cargo tree --locked --package muster-client --package muster-cli --edges normal,build --prefix none)
if grep -E '^(rocksdb|librocksdb-sys|openraft) ' <<<"$crates"; then
    echo "lint: the client must not depend on these; \`cargo tree -p muster-cli -i NAME\` shows what does" >&2
    exit 1
fi

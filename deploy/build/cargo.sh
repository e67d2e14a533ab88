#!/usr/bin/env bash
# Cargo, handed RocksDB as rocksdb.sh has compiled it. Whoever has built by make calls this, too: cargo alone
# compiles RocksDB itself, which takes 20 minutes.
#
#   cargo.sh test -p muster-storage
set -euo pipefail

if [ -z "${ROCKSDB_LIB_DIR:-}" ]; then
    ROCKSDB_LIB_DIR=$("$(dirname "${BASH_SOURCE[0]}")/rocksdb.sh")
    export ROCKSDB_LIB_DIR ROCKSDB_STATIC=1
fi
exec cargo "$@"

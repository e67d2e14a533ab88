#!/usr/bin/env bash
# Compiles RocksDB once for all builds: the demo, the tests, the previous release, the package and CI. Then
# writes .cargo/config.toml, so that plain cargo and rust-analyzer use this library and do not compile their own.
#
# The sources are those of the crate librocksdb-sys. Most of their compile time goes into the same headers,
# so neighbours are compiled as one unit: a quarter of the time that cargo takes for them. The library is
# kept outside the clone, for each version of the sources and of the compiler.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = "\(.*\)"$/\1/p}' Cargo.lock)
cxx=${CXX:-g++}
flags=(
    -std=c++20 -O2 -fPIC -ffunction-sections -fdata-sections -w -include cstdint
    -DNDEBUG -DLZ4 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION -DOS_LINUX
    -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT
    -DROCKSDB_AUXV_GETAUXVAL_PRESENT -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT
)
made_by=$({ "$cxx" --version; echo "${flags[@]}"; } 2>&1 | sha256sum | cut -c1-12)
kept="${XDG_CACHE_HOME:-$HOME/.cache}/muster/rocksdb/$version-$made_by"

configure_cargo() {
    local config=.cargo/config.toml mark='# Written by deploy/build/rocksdb.sh.'
    if [ -e $config ] && ! grep -qF "$mark" $config; then
        echo "rocksdb: $config has settings of your own; move them to ~/.cargo/config.toml" >&2
        exit 1
    fi
    mkdir -p .cargo
    cat >$config <<EOF
$mark Run \`make rocksdb\` again when Cargo.lock has another RocksDB.
[env]
ROCKSDB_LIB_DIR = '$kept'
ROCKSDB_STATIC = '1'
EOF
}

# Of two at a time the second waits for the first.
mkdir -p "$kept"
exec 9>"$kept/.lock"
flock 9
if [ -e "$kept/librocksdb.a" ]; then
    grep -qsF "'$kept'" .cargo/config.toml || configure_cargo
    exit
fi

packages=$(cargo metadata --locked --format-version 1 --filter-platform "$(rustc -vV | sed -n 's/^host: //p')")
# Where cargo has put the sources of a crate.
sources_of() {
    grep -o "\"manifest_path\":\"[^\"]*/$1-[^\"]*/Cargo.toml\"" <<<"$packages" | cut -d '"' -f 4 | xargs dirname
}
crate=$(sources_of librocksdb-sys)
lz4=$(sources_of lz4-sys)
flags+=(-I"$crate/rocksdb/include" -I"$crate/rocksdb" -I"$crate" -I"$lz4/liblz4/lib")

echo "rocksdb: compiling $version, once: about 5 minutes on two cores" >&2
work=$(mktemp -d "$kept/work.XXXXXX")
trap 'rm -rf "$work"' EXIT

# The crate has a build_version.cc of its own, with its values filled in.
grep -vxF util/build_version.cc "$crate/rocksdb_lib_sources.txt" | sed 's/.*/#include "&"/' |
    split --lines=21 --numeric-suffixes --additional-suffix=.cc - "$work/unit-"
cp "$crate/build_version.cc" "$work"
find "$work" -name '*.cc' -print0 | sort -z |
    xargs -0 -P "$(nproc)" -I{} "$cxx" "${flags[@]}" -c {} -o {}.o
ar crs "$work/librocksdb.a" "$work"/*.o
mv "$work/librocksdb.a" "$kept/librocksdb.a"
configure_cargo

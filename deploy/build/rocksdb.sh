#!/usr/bin/env bash
# Provides a static RocksDB once for all builds, outside the clone. Writes .cargo/config.toml, so that plain cargo and
# rust-analyzer use it and do not compile their own.
#
#   rocksdb.sh            for debug builds: one that this host has, else `conda` if that works, else `quick`
#   rocksdb.sh conda      conda-forge's build of the same version; needs micromamba
#   rocksdb.sh quick      compiled without optimisation
#   rocksdb.sh release    compiled with optimisation; prints its directory, for ROCKSDB_LIB_DIR
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# As in `0.19.0+11.8.1`: the version of the crate, and that of RocksDB.
version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = "\(.*\)"$/\1/p}' Cargo.lock)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster/rocksdb
config=.cargo/config.toml
cxx=${CXX:-c++}
flags=(
    -std=c++20 -fPIC -ffunction-sections -fdata-sections -w -include cstdint
    -DNDEBUG -DLZ4 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION -DOS_LINUX
    -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT
    -DROCKSDB_AUXV_GETAUXVAL_PRESENT -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT
)
made_by=$({ "$cxx" --version; echo "${flags[@]}"; } 2>&1 | sha256sum | cut -c1-12)
conda_dir=$cache/$version-conda
# storage/src/engine/rocks.rs keeps a directory that ends with -O0 out of release builds.
quick_dir=$cache/$version-$made_by-O0
static_runtime=$("$cxx" -print-file-name=libstdc++.a)
runtime_sum=$(cat "$static_runtime" deploy/build/arc4random.c 2>/dev/null | sha256sum | cut -c1-6 || true)
release_dir=$cache/$version-$made_by-$runtime_sum-O2

say() { echo "rocksdb: $*" >&2; }
is_built() { [ -e "$1/librocksdb.a" ]; }

# configure_cargo DIR
configure_cargo() {
    local mark='# Written by deploy/build/rocksdb.sh.'
    ! grep -qsF "'$1'" $config || return 0
    if [ -e $config ] && ! grep -qF "$mark" $config; then
        say "$config has settings of your own; move them to ~/.cargo/config.toml"
        exit 1
    fi
    mkdir -p .cargo
    cat >$config <<CONFIG
$mark Run \`make rocksdb\` again when Cargo.lock has another RocksDB.
[env]
ROCKSDB_LIB_DIR = '$1'
ROCKSDB_STATIC = '1'
CONFIG
}

# sources_of CRATE: prints where cargo has put it.
sources_of() {
    cargo metadata --locked --format-version 1 --filter-platform "$(rustc -vV | sed -n 's/^host: //p')" |
        grep -o "\"manifest_path\":\"[^\"]*/$1-[^\"]*/Cargo.toml\"" | cut -d '"' -f 4 | xargs dirname
}

# compile LEVEL: leaves the library in $work/result. Most of the time goes into the same headers, so neighbouring files
# are compiled as one unit. That takes a quarter of the time that cargo needs.
compile() {
    local crate lz4
    crate=$(sources_of librocksdb-sys)
    lz4=$(sources_of lz4-sys)
    # The crate has a build_version.cc of its own, with its values filled in.
    grep -vxF util/build_version.cc "$crate/rocksdb_lib_sources.txt" | sed 's/.*/#include "&"/' |
        split --lines=21 --numeric-suffixes --additional-suffix=.cc - "$work/unit-"
    cp "$crate/build_version.cc" "$work"
    find "$work" -name '*.cc' -print0 | sort -z | xargs -0 -P "$(nproc)" -I{} "$cxx" "${flags[@]}" "$1" \
        -I"$crate/rocksdb/include" -I"$crate/rocksdb" -I"$crate" -I"$lz4/liblz4/lib" -c {} -o {}.o
    ar crs "$work/result/librocksdb.a" "$work"/*.o
}

make_quick() {
    say "compiling $version for debug builds, once: 5 minutes on two cores. With micromamba it is downloaded instead"
    compile -O0
}

# The linker looks into the directory of RocksDB first. If it finds only a static libstdc++ there, it takes that one.
make_release() {
    say "compiling $version with optimisation, once: 9 minutes on two cores"
    compile -O2
    if [ ! -e "$static_runtime" ]; then
        say "this host has no static libstdc++ (libstdc++-static), so the binary will need the shared one"
        return
    fi
    cp "$static_runtime" "$work/result"
    cc -O2 -fPIC -c deploy/build/arc4random.c -o "$work/arc4random.o"
    ar rs "$work/result/libstdc++.a" "$work/arc4random.o"
}

# conda-forge's archive needs the libstdc++ of its own compiler, zstd, zlib and Snappy. All are linked statically, so
# a debug binary runs on any host, also in the clean Debian that tests the package.
make_conda() {
    local prefix=$work/conda platform=linux-64 crate
    [ "$(uname -m)" != aarch64 ] || platform=linux-aarch64
    say "downloading ${version#*+} from conda-forge, for debug builds"
    MAMBA_ROOT_PREFIX=$work/mamba micromamba create --yes --quiet --override-channels --channel conda-forge \
        --prefix "$prefix" "rocksdb=${version#*+}=*default" "libstdcxx-devel_$platform" zstd-static zlib >&2
    cp "$(find "$prefix/lib/gcc" -name libstdc++.a -print -quit)" "$work/result"

    # It has no static Snappy. The crate has the sources of an older one, in which one overload is a default argument.
    crate=$(sources_of librocksdb-sys)
    "$cxx" -fPIC -w -DNDEBUG -I"$crate" -I"$crate/snappy" -x c++ -c - -o "$work/snappy.o" <<'SNAPPY'
#include "snappy.cc"
#include "snappy-sinksource.cc"
#include "snappy-stubs-internal.cc"
size_t compress(snappy::Source *from, snappy::Sink *to) asm("_ZN6snappy8CompressEPNS_6SourceEPNS_4SinkE");
size_t compress(snappy::Source *from, snappy::Sink *to) { return snappy::Compress(from, to); }
SNAPPY
    (cd "$work" && ar -M) <<'ARCHIVE'
create result/librocksdb.a
addlib conda/lib/librocksdb.a
addlib conda/lib/libzstd.a
addlib conda/lib/libz.a
addmod snappy.o
save
end
ARCHIVE

    # A library that does not link or run must fail here, and not after all the Rust is compiled.
    echo 'void *rocksdb_options_create(void); int main(void) { return !rocksdb_options_create(); }' |
        cc -x c - -o "$work/probe" -L"$work/result" -lrocksdb -lstdc++ -lm -pthread -x none "$prefix/lib/liblz4.so"
    LD_LIBRARY_PATH=$prefix/lib "$work/probe"
}

# provide KIND DIR: of two at a time, the second waits for the first.
provide() {
    mkdir -p "$cache"
    exec 9>"$2.lock"
    flock 9
    ! is_built "$2" || return 0
    work=$(mktemp -d "$cache/work.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    mkdir "$work/result"
    "make_$1"
    rm -rf "$2"
    mv "$work/result" "$2"
}

provide_any() {
    local dir
    for dir in "$conda_dir" "$quick_dir" "$release_dir"; do
        ! is_built "$dir" || { configure_cargo "$dir"; return; }
    done
    if command -v micromamba >/dev/null; then
        ! deploy/build/rocksdb.sh conda || return 0
        say "the build of conda-forge cannot be used; the reason is above"
    fi
    deploy/build/rocksdb.sh quick
}

case ${1:-} in
    '') provide_any ;;
    conda) provide conda "$conda_dir"; configure_cargo "$conda_dir" ;;
    quick) provide quick "$quick_dir"; configure_cargo "$quick_dir" ;;
    release)
        provide release "$release_dir"
        [ -e $config ] || configure_cargo "$release_dir"
        echo "$release_dir"
        ;;
    *) echo "usage: $0 [conda|quick|release]" >&2; exit 2 ;;
esac

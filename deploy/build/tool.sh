#!/usr/bin/env bash
# Prints the path of a tool that Debian does not have. The first time, Cargo builds it below
# ${XDG_CACHE_HOME:-$HOME/.cache}/muster/tools. An installed cargo-nextest or cargo-deny is used if it is new enough.
# With micromamba, mdBook is downloaded from conda-forge instead.
#
#   tool.sh cargo-deb|cargo-deny|cargo-nextest|cargo-cyclonedx|cargo-about|mdbook
set -euo pipefail

# Most tools compute little, so they are not optimised.
opt_level=0 options=()
case "$1" in
    # Without its default features, cargo-deb compresses with the host's xz.
    cargo-deb) version=3.8.0 options=(--no-default-features) ;;
    cargo-deny) version=0.22.3 ;;
    cargo-nextest) version=0.9.143 options=(--no-default-features --features default-no-update) ;;
    cargo-cyclonedx) version=0.5.10 ;;
    # It compares each licence file with all known licences.
    cargo-about) version=0.9.3 opt_level=2 options=(--features cli) ;;
    # The newest that conda-forge has.
    mdbook) version=0.5.2 options=(--no-default-features --features search) ;;
    *) echo "usage: $0 cargo-deb|cargo-deny|cargo-nextest|cargo-cyclonedx|cargo-about|mdbook" >&2; exit 2 ;;
esac

if [[ $1 = cargo-nextest || $1 = cargo-deny ]] && installed=$(command -v "$1"); then
    found=$("$installed" --version | awk 'NR == 1 { print $2 }')
    if printf '%s\n' "$version" "$found" | sort --version-sort --check=quiet; then
        echo "$installed"
        exit
    fi
fi

tools=${XDG_CACHE_HOME:-$HOME/.cache}/muster/tools
root=$tools/$1-$version
mkdir -p "$tools"
exec 9>"$root.lock"
flock 9
work=
trap 'rm -rf "$work"' EXIT
[ -x "$root/bin/$1" ] || work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
if [ ! -x "$root/bin/$1" ] && [ "$1" = mdbook ] && command -v micromamba >/dev/null; then
    echo "tool: downloading $1 $version with micromamba, once" >&2
    if micromamba create --yes --quiet --no-deps --override-channels --channel conda-forge --prefix "$work/conda" \
        "$1=$version" >&2 && "$work/conda/bin/$1" --version >/dev/null; then
        install -D -t "$root/bin" "$work/conda/bin/$1"
    fi
fi
if [ ! -x "$root/bin/$1" ]; then
    echo "tool: building $1 $version with cargo, once" >&2
    export CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_DEBUG=false CARGO_PROFILE_RELEASE_CODEGEN_UNITS=64
    export CARGO_PROFILE_RELEASE_OPT_LEVEL=$opt_level CARGO_INCREMENTAL=0
    cargo install "$1" --version "$version" --locked "${options[@]}" --target-dir "$work" --root "$root" \
        >"$root.log" 2>&1 || { tail -n 20 "$root.log" >&2; exit 1; }
fi
echo "$root/bin/$1"

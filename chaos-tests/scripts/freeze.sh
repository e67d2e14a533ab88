#!/usr/bin/env bash
# Makes a checkout of the last commit that nobody edits, for the gate and the suites. Cargo compiles there only what
# differs from the build that the checkout has.
#
#   freeze.sh CLONE CHECKOUT [BUILT]     BUILT is a clone whose build replaces that of the checkout
set -euo pipefail
clone=$(realpath "$1") checkout=$2 built=${3:-}
mkdir -p "$checkout"
cd "$checkout"

if [ -d "$built/target/debug" ] && [ ! "$built" -ef . ]; then
    echo "freeze: copying the build of $built"
    # Cargo compares the times of sources and results, so both are copied, while it writes nothing. The compiler does
    # not use its incremental cache in another place.
    flock "$built/target/debug/.cargo-lock" rsync --archive --hard-links --delete \
        --exclude /.git --exclude /target/checked --exclude /target/proof.txt --filter 'hide /target/*/incremental' \
        "$built/" . || { rm -rf target; exit 1; }
fi

[ -z "$(git -C "$clone" status --porcelain)" ] || echo "freeze: changes that are not committed are not tested"
git init --quiet
git fetch --quiet --update-shallow "$clone" HEAD
# In these steps git writes only the files that differ, so the others keep their times.
git reset --quiet --mixed FETCH_HEAD
git update-index -q --refresh
git reset --quiet --hard
git clean --quiet --force -dx -e /target -e /.cargo -e /api/console/dist -e /api/console/node_modules

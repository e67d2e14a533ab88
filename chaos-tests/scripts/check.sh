#!/usr/bin/env bash
# The steps of the gate: `make check`. A step that fails does not stop the later ones.
#
# If only docs have changed since the gate has passed in this clone, it runs only the tests that read docs. With ALL=1 it
# runs everything all the same.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
gate=${XDG_CACHE_HOME:-$HOME/.cache}/muster/gate
passed=target/checked
# Nothing may narrow the steps, or give them another binary.
unset MAKEFLAGS TESTS KEEP RELEASE MUSTER_BIN PROGRAM
# The demo must not fall back to simulated machines.
export FORM=emulated

# Prints a checksum of the compiler's version and of all files but the docs, committed or not.
code() {
    local GIT_INDEX_FILE
    GIT_INDEX_FILE=$(mktemp --dry-run)
    export GIT_INDEX_FILE
    git add --all
    {
        rustc --version
        git ls-files --stage -- ':!deploy/release-record.txt' ':(exclude,glob)'{'*.md','docs/**/*.md','docs/**/*.png'}
    } | sha256sum
    rm "$GIT_INDEX_FILE"
}

# Tests of clusters fail on a busy host, so the gate, suites and releases take turns.
mkdir -p "$gate" target
exec 8>>"$gate/../tests.lock"
flock --nonblock 8 || { echo "check: waiting for the gate, the suites or the release that runs on this host"; flock 8; }

checked=$(code)
steps=(demo test test-slow docs test-delivery lint)
if [ -z "${ALL:-}" ] && [ "$checked" = "$(cat $passed 2>/dev/null)" ]; then
    echo "check: this code has passed here, so only the docs are tested; \`make check ALL=1\` runs everything"
    steps=(docs test-docs)
else
    rm -f $passed
fi

failed=()
for step in "${steps[@]}"; do
    echo "check: make $step"
    deploy/build/timed.sh "make $step" make --no-print-directory "$step" </dev/null 8>&- || failed+=("make $step")
done
[ . -ef "$gate/checkout" ] || realpath . "${CARGO_TARGET_DIR:-target}" >"$gate/checked-in"

took="$((SECONDS / 60)) min $((SECONDS % 60)) s"
if [ ${#failed[@]} -gt 0 ]; then
    printf "check: FAILED: %s\n" "${failed[@]}" >&2
    echo "check: failed after $took" >&2
    exit 1
fi
[ "$(code)" != "$checked" ] || echo "$checked" >$passed
echo "check: passed in $took"

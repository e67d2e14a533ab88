#!/usr/bin/env bash
# Runs a step of the build or the tests, and prints how long it took. In a log it also reports each minute.
#
#   timed.sh NAME COMMAND…
name=$1
shift

# Ends within a second after this script, and so holds no pipe or lock open for long.
report_progress() {
    local next=60
    while sleep 1 && kill -0 $$ 2>/dev/null; do
        [ $SECONDS -ge $next ] || continue
        echo "time: $name: running for $((SECONDS / 60)) min" >&2
        next=$((next + 60))
    done
}

reporter=
[ -t 2 ] || { report_progress >/dev/null & reporter=$!; }
"$@"
status=$?
[ -z "$reporter" ] || kill "$reporter" 2>/dev/null
printf 'time: %s: %d min %02d s\n' "$name" $((SECONDS / 60)) $((SECONDS % 60))
exit $status

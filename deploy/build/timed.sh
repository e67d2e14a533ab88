#!/usr/bin/env bash
# Runs a step of the build or the tests, and prints how long it took.
#
#   timed.sh NAME COMMAND…
name=$1
shift
"$@"
status=$?
printf 'time: %s: %d min %02d s\n' "$name" $((SECONDS / 60)) $((SECONDS % 60))
exit $status

#!/usr/bin/env bash
# Ends what `make demo KEEP=1` has left running, also when the program that started it is gone.
set -euo pipefail

# The process that keeps the demo has a lock on this file while it lives.
keeper=${XDG_CACHE_HOME:-$HOME/.cache}/muster/demo/keeper.pid
if [ ! -e "$keeper" ]; then
    echo "No demo runs."
    exit
fi
exec 9<"$keeper"
if flock --nonblock 9; then
    # A keeper that was killed has left its files.
    rm -r "${keeper%/*}"
    echo "No demo runs."
    exit
fi
process=$(cat "$keeper")
kill "$process"
flock --timeout 60 9 || { echo "demo-stop: process $process, which keeps the demo, does not end" >&2; exit 1; }
echo "The demo has ended; everything it made is removed."

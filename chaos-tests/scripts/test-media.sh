#!/usr/bin/env bash
# Packs the media of a release, and checks that a node recognises each archive: `make test-media`.
#
#   test-media.sh BINARY AGENT
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
node=
trap '[ -z "$node" ] || { kill "$node"; wait "$node"; }; rm -rf "$work"' EXIT

"$here/../../deploy/build/media.sh" "$2" "$work" test
# The node has a network of its own, and is reached by its socket.
unshare --net sh -c 'ip link set lo up && exec "$@"' - "$1" serve --found --node-name n1 --advertise 127.0.0.1 \
    --dhcp-interfaces none --data-dir "$work/data" >"$work/log" 2>&1 &
node=$!
muster=("$1" --context local --data-dir "$work/data" --timeout 60s)
"${muster[@]}" cluster status >/dev/null

for medium in discovery rescue image; do
    "${muster[@]}" media import "$work/muster-$medium-test-x86_64.tar" >/dev/null
    "${muster[@]}" media get $medium -o json | jq --exit-status ".system == \"$medium\" and .boot.shim != null" >/dev/null ||
        { echo "media: FAILED: the archive of $medium is not recognised" >&2; exit 1; }
done
"${muster[@]}" media list

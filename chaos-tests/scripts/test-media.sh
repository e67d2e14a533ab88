#!/usr/bin/env bash
# Packs the media of a release, and checks that a node recognises each archive: `make test-media`.
#
#   test-media.sh BINARY AGENT ARM64_AGENT
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
node=
trap '[ -z "$node" ] || { kill "$node"; wait "$node"; }; rm -rf "$work"' EXIT

"$here/../../deploy/build/media.sh" "$2" "$work" test
"$here/../../deploy/build/media.sh" "$3" "$work" test arm64
# The node has a network of its own, and is reached by its socket.
unshare --net sh -c 'ip link set lo up && exec "$@"' - "$1" serve --found --node-name n1 --advertise 127.0.0.1 \
    --dhcp-interfaces none --data-dir "$work/data" >"$work/log" 2>&1 &
node=$!
muster=("$1" --context local --data-dir "$work/data" --timeout 60s)
"${muster[@]}" cluster status >/dev/null

for pair in {discovery,rescue,image}:x86_64 {discovery,rescue}:arm64; do
    system=${pair%:*} arch=${pair#*:}
    "${muster[@]}" media import "$work/muster-$system-test-$arch.tar" -o json |
        jq --exit-status ".system == \"$system\" and (.arch // \"x86_64\") == \"$arch\" and .boot.shim != null" >/dev/null ||
        { echo "media: FAILED: the archive of $system for $arch is not recognised" >&2; exit 1; }
done
"${muster[@]}" media list

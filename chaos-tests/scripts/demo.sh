#!/usr/bin/env bash
# Compiles the demo and runs it: `make demo`. What virtual machines need is downloaded meanwhile. If that fails, the
# machines are simulated, unless $FORM asks for virtual ones.
#
#   demo.sh PROGRAM BUILD_COMMAND…
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PATH=$PATH:/usr/sbin:/sbin
program=$1
shift

form=$(chaos-tests/scripts/demo-form.sh "${FORM:-}" 2>/dev/null)
download=
if [ "$form" = emulated ]; then
    {
        deploy/build/setup.sh demo && chaos-tests/scripts/boot-payload.sh && chaos-tests/scripts/small-disk-image.sh &&
            make --no-print-directory --quiet agent && deploy/media/installer.sh --virtual "${XDG_CACHE_HOME:-$HOME/.cache}/muster/installer-virtual"
    } &
    download=$!
fi

built=0
deploy/build/timed.sh compile "$@" || built=$?
if [ -n "$download" ] && ! wait "$download"; then
    [ -z "${FORM:-}" ] || { echo "demo: QEMU or Debian's kernel is missing; the reason is above" >&2; exit 1; }
    echo "demo: the machines will be simulated, because QEMU or Debian's kernel is missing; the reason is above" >&2
    form=simulated
fi
[ $built -eq 0 ] || exit $built
exec "$program" "$form" ${KEEP:+--keep}

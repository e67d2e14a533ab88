#!/usr/bin/env bash
# Makes or fetches all that the tests need, below ${XDG_CACHE_HOME:-$HOME/.cache}/muster. So no test spends its time
# limit on that. What is there is kept.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
deploy=../../deploy
scratch=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$scratch"' EXIT

# Compiling needs the cores, and most of the rest needs the network.
for tool in cargo-nextest cargo-deb mdbook; do
    $deploy/build/tool.sh $tool >/dev/null
done &
tools=$!

./boot-payload.sh
./newer-ipxe.sh
./small-disk-image.sh
$deploy/media/grub.sh
$deploy/media/installer.sh --virtual "${XDG_CACHE_HOME:-$HOME/.cache}/muster/installer-virtual"
$deploy/media/medium.sh live "$scratch"
$deploy/media/discovery.sh "${XDG_CACHE_HOME:-$HOME/.cache}/muster/built/discovery"
./clean-debian.sh
./metadata-readers.sh
./answer-validators.sh
./oidc-provider.sh
./redfish-emulator.sh
./cobbler.sh
wait $tools

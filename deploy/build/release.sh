#!/usr/bin/env bash
# Puts together what is published of a release: `make release` builds the binary and calls this.
#
#   release.sh BINARY DIR    leaves in DIR, which is empty or not there, the packages, the binary, the client, the agents,
#                            the media, what the binary is made of (CycloneDX), the licences, and the SHA-256 of each
set -euo pipefail
binary=$(realpath "$1")
mkdir -p "$2"
dir=$(realpath "$2")
[ -z "$(ls -A "$dir")" ] || { echo "release: $2 is not empty" >&2; exit 1; }
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

version=$("$binary" --version | cut -d ' ' -f 2)
name=muster-$version-$(uname -m)-linux
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT

echo "release: the packages, the binary, the client and the agents"
deploy/build/check-portable.sh "$binary" target/bin/muster-client target/bin/muster-agent
deploy/deb/build.sh "$binary" "$work/artifacts"
deploy/rpm/build.sh "$work/artifacts"/*.deb "$work/artifacts"
install -m 755 "$binary" "$work/artifacts/$name"
install -m 755 target/bin/muster-client "$work/artifacts/${name/muster/muster-client}"
install -m 755 target/bin/muster-agent "$work/artifacts/${name/muster/muster-agent}"
arm64_agent=muster-agent-$version-aarch64-linux
install -m 755 target/bin/muster-agent-arm64 "$work/artifacts/$arm64_agent"

# cargo-cyclonedx writes beside the manifests.
echo "release: what it is made of"
mkdir "$work/source"
git ls-files -z --cached | xargs -0 cp --parents --target-directory "$work/source"
cyclonedx=$(deploy/build/tool.sh cargo-cyclonedx)
target=$(rustc -vV | sed -n 's/^host: //p')
(cd "$work/source" && "$cyclonedx" cyclonedx --quiet --manifest-path node/Cargo.toml --format json \
    --describe binaries --target "$target" --no-build-deps)
# Where it was put together is nobody's business.
sed "s|$work/source|/muster|g" "$work/source/node/muster_bin.cdx.json" >"$work/artifacts/$name.cdx.json"

echo "release: licences"
about=$(deploy/build/tool.sh cargo-about)
# Those that deny.toml allows, and no others.
sed -n '/^allow = \[/,/^\]/p' deny.toml | sed 's/^allow/accepted/' >"$work/licences.toml"
printf 'ignore-%s-dependencies = true\n' dev build >>"$work/licences.toml"
"$about" generate --fail --locked --manifest-path node/Cargo.toml --target "$target" --config "$work/licences.toml" \
    --output-file "$work/artifacts/$name.licences.txt" deploy/build/licences.hbs
cat api/site/src/cloud_config/NOTICE api/console/dist/site/assets/licences.txt >>"$work/artifacts/$name.licences.txt"

# They take longest, so they come after all else that can fail.
echo "release: the media"
deploy/build/media.sh target/bin/muster-agent "$work/artifacts" "$version"
deploy/build/media.sh target/bin/muster-agent-arm64 "$work/artifacts" "$version" arm64

(cd "$work/artifacts" && sha256sum -- * >"$work/SHA256SUMS")
install -m 644 -t "$dir" "$work/artifacts"/* "$work/SHA256SUMS"
chmod 755 "$dir/$name" "$dir/${name/muster/muster-client}" "$dir/${name/muster/muster-agent}" "$dir/$arm64_agent"
echo "release: $dir has"
ls -l "$dir"

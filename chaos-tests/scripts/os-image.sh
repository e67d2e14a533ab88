#!/usr/bin/env bash
# Builds the Containerfile of docs/guides/os/container-images.md, with the small kernel for virtual machines. Needs root.
#
#   os-image.sh DIR
#
# writes DIR/compute.tar, as `docker save` would. A minimal Debian 12 stands in for the base image.
# shellcheck disable=SC2154 # `begin` sets $work.
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
. "$scripts/../../deploy/media/assemble.sh"

need buildah:buildah debootstrap:debootstrap
# shellcheck disable=SC2016 # The backticks are those of Markdown.
containerfile=$(sed -n '/^```dockerfile$/,/^```$/ { /^```/!p }' "$scripts/../../docs/guides/os/container-images.md")
begin "$1" "$containerfile"
. "$scripts/../../deploy/media/bootstrap.sh"

[ -n "${http_proxy:-}" ] || eval "$(apt-config shell 'export http_proxy' Acquire::http::Proxy)"
archive=$(archive_of Debian)
logged debootstrap --variant=minbase bookworm "$work/base" ${archive:+"$archive"}
# Debian's own image has this too.
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$work/base/usr/sbin/policy-rc.d"

builder=(buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs)
base=$("${builder[@]}" from scratch)
logged "${builder[@]}" add "$base" "$work/base" /
logged "${builder[@]}" commit "$base" docker.io/library/debian:12
mkdir "$work/context"
echo "$containerfile" >"$work/context/Containerfile"
logged "${builder[@]}" build --isolation chroot --pull-never --build-arg KERNEL=linux-image-cloud-amd64 --tag compute:12 "$work/context"
logged "${builder[@]}" push compute:12 "docker-archive:$work/compute.tar:compute:12"
finish compute.tar

#!/usr/bin/env bash
# Makes the container image muster.test/keystone:lab from the packages of Debian 13. Needs root.
#
#   kubernetes-keystone.sh [DIR]  leaves DIR/keystone.tar; DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/kubernetes-keystone
#                                 if not given
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
. "$scripts/../../deploy/media/assemble.sh"
. "$scripts/debian-archive.sh"

entry_point=$scripts/../fixtures/kubernetes/keystone-start.sh

need jq:jq
begin "${1:-$cache/kubernetes-keystone}" "$(cat "$scripts/debian-archive.sh" "$entry_point")"
root=$work/root

configure() {
    mkdir -p "$root"/{etc,var/lib}/keystone "$root/dev"
    install -d -m 1777 "$root/tmp"
    cp --archive /dev/{null,urandom} "$root/dev"
    install "$entry_point" "$root/usr/bin/keystone-start"
    cat >"$root/etc/keystone/keystone.conf" <<'CONF'
[DEFAULT]
use_stderr = true

[database]
connection = sqlite:////var/lib/keystone/keystone.db
sqlite_synchronous = false
CONF
}

# Pods start sooner if the tables exist. This also compiles most of the Python modules that they use.
create_database() {
    chroot "$root" env -i PATH=/usr/bin keystone-manage db_sync >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }
}

# An archive as `docker save` writes it.
write_image() (
    mkdir "$work/image"
    cd "$work/image"
    tar --create --file layer.tar --directory "$root" --exclude='./dev/*' --exclude=./usr/share/{doc,locale,man} .
    jq -n --arg layer "sha256:$(sha256sum <layer.tar | cut -d ' ' -f 1)" '{
        architecture: "amd64",
        os: "linux",
        rootfs: {type: "layers", diff_ids: [$layer]},
        config: {Env: ["PATH=/usr/sbin:/usr/bin"], Entrypoint: ["keystone-start"]}
    }' >config.json
    jq -n '[{Config: "config.json", RepoTags: ["muster.test/keystone:lab"], Layers: ["layer.tar"]}]' >manifest.json
    tar --create --file "$work/keystone.tar" -- *
)

echo "kubernetes-keystone: downloading Keystone with apt-get (unpacked, not installed)"
apt_of trixie
unpack_root "$root" python3-keystone
configure
create_database
write_image
finish keystone.tar

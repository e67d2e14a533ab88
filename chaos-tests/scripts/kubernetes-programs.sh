#!/usr/bin/env bash
# Gets the programs of two versions of Kubernetes from conda-forge and Debian, and makes images that stand in for those
# of the publishers.
#
#   kubernetes-programs.sh [DIR]    DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/kubernetes if not given
#
# It leaves DIR/VERSION/{kubeadm,kubelet,kubectl,images.tar}, DIR/helm and DIR/etcdctl, and Debian 13's containerd
# as DIR/containerd.tar.gz.
#
# The servers are not in the images, which only have links to them: machines and their containers see DIR as /opt/lab.
# So an import takes a second, and all machines share one copy of each server in memory.
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/media/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh"

versions=(1.33.4 1.34.3)
servers=(kube-apiserver kube-controller-manager kube-scheduler kube-proxy)
# kubeadm chooses the flags of etcd by its tag, so this one must be true. The tests name it as `imageTag`.
etcd_tag=3.5.16-0

if ! command -v micromamba >/dev/null; then
    echo "$(basename "$0"): micromamba is missing; install it from conda-forge, and put it into PATH" >&2
    exit 1
fi
need jq:jq
begin "${1:-$cache/kubernetes}" "$(cat "$(dirname "${BASH_SOURCE[0]}")/debian-archive.sh")"

# from_conda PACKAGE…: unpacks packages, so that their programs are in $work/conda/bin.
from_conda() {
    rm -rf "$work/conda"
    micromamba create --yes --quiet --no-deps --override-channels --channel conda-forge --prefix "$work/conda" "$@" >/dev/null
}

# keep FOLDER FROM PROGRAM…: copies programs to FOLDER.
keep() {
    mkdir -p "$1"
    (cd "$2" && install -t "$1" "${@:3}")
}

# make_base DIR: the files that all images have: busybox, the C library, and the two tools that kube-proxy can call.
make_base() {
    local base=$1 name
    unpack "$base" busybox libc6 libgcc-s1 \
        iptables libip4tc2 libip6tc2 libmnl0 libnetfilter-conntrack3 libnfnetlink0 libnftnl11 libxtables12 \
        nftables libbsd0 libedit2 libgmp10 libjansson4 libmd0 libnftables1 libtinfo6
    rm -r "${base:?}"/usr/share "$base"/usr/lib/*/gconv
    mkdir -p "$base/usr/local/bin"
    mkdir -m 1777 "$base/tmp"
    for name in $("$base/bin/busybox" --list); do [ -e "$base/bin/$name" ] || ln -s busybox "$base/bin/$name"; done
    for name in ip{,6}tables{,-save,-restore}; do ln -s xtables-nft-multi "$base/usr/sbin/$name"; done
    ln -s /opt/lab/{etcd,etcdctl} "$base/usr/local/bin"
    # A restore runs it in a container that does not have /opt/lab.
    cp "$dir/etcdutl" "$base/usr/local/bin"
    cat >"$base/pause" <<'PAUSE'
#!/bin/sh
# Before an upgrade, kubeadm runs it with an argument, and waits for its end.
[ $# -gt 0 ] || exec sleep infinity
PAUSE
    cat >"$base/coredns" <<'COREDNS'
#!/bin/sh
# This CoreDNS is older than the one that kubeadm expects, and crashes at `disable`.
grep -v '^ *disable ' /etc/coredns/Corefile >/dev/shm/Corefile
exec /opt/lab/coredns -conf /dev/shm/Corefile
COREDNS
    chmod 755 "$base/pause" "$base/coredns"
}

# describe_image NAME LAYER: writes the configuration of an image, and prints its entry of manifest.json.
describe_image() {
    local program=${1##*/}
    program=${program%:*}
    jq -n --arg program "$program" --arg layer "sha256:$(sha256sum <"$2" | cut -d ' ' -f 1)" '{
        architecture: "amd64",
        os: "linux",
        rootfs: {type: "layers", diff_ids: [$layer]},
        config: ({Env: ["PATH=/usr/local/bin:/usr/sbin:/bin"]} +
            if $program == "pause" or $program == "coredns" then {Entrypoint: ["/" + $program]}
            elif $program == "busybox" then {Cmd: ["sh"]}
            else {Cmd: [$program]} end)
    }' >"$program.json"
    jq -n --arg name "$1" --arg config "$program.json" --arg layer "$2" '{Config: $config, RepoTags: [$name], Layers: [$layer]}'
}

# make_images VERSION: an archive as `docker save` writes it. All of its images have the same layer.
make_images() (
    mkdir "$work/images-$1"
    cd "$work/images-$1"
    for server in "${servers[@]}"; do ln -sf "/opt/lab/$1/$server" "$work/base/usr/local/bin"; done
    tar --create --file layer.tar --directory "$work/base" .
    names=$("$dir/$1/kubeadm" config images list --kubernetes-version "$1" | sed "s|/etcd:.*|/etcd:$etcd_tag|")
    for name in $names busybox:1.35; do describe_image "$name" layer.tar; done | jq --slurp . >manifest.json
    tar --create --file "$dir/$1/images.tar" -- *
)

echo "kubernetes-programs: downloading etcd and the files of the images with apt-get (unpacked, not installed)"
apt_of trixie
unpack "$work/etcd" etcd-server etcd-client
keep "$dir" "$work/etcd/usr/bin" etcd etcdctl etcdutl
unpack "$work/runtime" containerd
tar --create --gzip --file "$dir/containerd.tar.gz" --directory "$work/runtime/usr" bin/{containerd,containerd-shim-runc-v2,ctr}
apt_of bookworm
make_base "$work/base"

echo "kubernetes-programs: downloading Kubernetes, CoreDNS and Helm with micromamba"
from_conda coredns=1.8.4 kubernetes-helm=3.19.0
keep "$dir" "$work/conda/bin" coredns helm
for version in "${versions[@]}"; do
    from_conda kubernetes-{server,node,client}="$version"
    keep "$dir/$version" "$work/conda/bin" kubeadm kubelet kubectl "${servers[@]}"
    make_images "$version"
done
finish

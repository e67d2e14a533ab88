#!/usr/bin/env bash
# Makes the files with which machines run a root file system from memory.
#
#   diskless.sh FOLDER KERNEL DIR
#
# writes DIR/root.squashfs, DIR/vmlinuz, which is the image's kernel of the version KERNEL, and DIR/initrd.img with the
# NIC drivers of that kernel. With MUSTER_ARCH=arm64 the kernel is DIR/Image. FOLDER is a checked image that has been unpacked
# for this script, which changes it. $NAME is what messages call the image.
#
# The initrd reads muster.urls as the installer does (installer.sh), those in network-arguments.sh, and these kernel arguments:
#   muster.image=PATH    root.squashfs, with its digest: /media/NAME/FILE?sha256=…
#   muster.script=PATH   a rendered shell script without secrets. It defines the functions `before_loading`, and
#                        `before_starting`, which sets up the OS at /target. It has busybox and /sbin/curl.
# shellcheck disable=SC2034,SC2154 # Shares variables with the files that it sources.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/assemble.sh"
. "$here/target.sh"
. "$here/netboot.sh"
. "$here/diskless-image.sh"
export LC_ALL=C

files=$1 version=$2 dir=$3
need mksquashfs:squashfs-tools setfacl:acl modinfo:kmod curl:curl cpio:cpio xz:xz-utils zstd:zstd
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT
root=$work/root
find_agent

add_firmware() {
    local name ending found
    find "$root/lib/modules" -name '*.ko' -exec modinfo --field firmware {} + | sort -u | while read -r name; do
        for ending in '' .xz .zst; do
            [[ $name != *..* ]] && found=$(own_file {usr/,}lib/firmware/{updates/,}{"$version"/,}"$name$ending") || continue
            install -D -m 644 "$found" "$root/lib/firmware/$name$ending"
        done
    done
}

# busybox can neither check a certificate nor choose its own port.
add_busybox_and_curl() {
    local package busybox
    if [ "$debian_arch" = amd64 ]; then
        busybox=$("$here/busybox.sh")
        install -m 755 "$busybox" "$root/bin/busybox"
        add_programs /usr/bin/curl
        return
    fi
    need readelf:binutils
    use_target_packages
    apt-get install -qq --yes --download-only curl busybox-static
    for package in "$work"/apt/cache/archives/*.deb; do dpkg-deb --extract "$package" "$work/tools"; done
    install -m 755 "$(find "$work/tools" -path '*/bin/busybox')" "$root/bin/busybox"
    add_programs "$work/tools/usr/bin/curl"
}

write_init() {
    install /dev/stdin "$root/init" <<'INIT'
#!/bin/busybox sh
# shellcheck disable=SC2034,SC2154 # Shares variables with the files that it sources.
. /etc/start.sh
. /etc/fetch.sh
. /etc/network-arguments.sh

image=$(argument muster.image)
bases=$(argument muster.urls | tr , ' ')

# again REASON: restarts the machine, because the next boot may succeed.
again() {
    echo "MUSTER-FAILED $*"
    sleep 10
    reboot -f
}

connect || again "the network does not work"
anywhere "$(argument muster.script)" || again "cannot fetch the file in muster.script"
. /tmp/answer
before_loading

mkdir /image /lower /changes /target
mount -t tmpfs -o size=100% image /image
fetch --file /image/root.squashfs || again "cannot fetch $image"
# The files that the OS writes may take half of the memory that is left.
mount -t tmpfs -o "size=$(($(sed -n 's/^MemAvailable: *\([0-9]*\).*/\1/p' /proc/meminfo) / 2))k" changes /changes
mkdir /changes/upper /changes/work
modprobe -qa loop squashfs overlay
mount -t squashfs -o loop,ro /image/root.squashfs /lower || again "cannot mount $image"
mount -t overlay -o lowerdir=/lower,upperdir=/changes/upper,workdir=/changes/work diskless /target || again "cannot mount an overlay"
mkdir -p /target/dev /target/proc /target/sys /target/run
# systemd reads /run before it would mount it. There an image may have the marker of a container. The options are systemd's.
mount -t tmpfs -o mode=755,nosuid,nodev,strictatime,size=20%,nr_inodes=800k tmpfs /target/run || again "cannot mount /run"
before_starting

# The OS sets up its own network.
for link in $(arguments vlan) $(arguments bond); do ip link delete "${link%%:*}"; done
for folder in /sys/class/net/*/; do
    link=$(basename "$folder")
    ip addr flush dev "$link"
    ip link set "$link" down
done
[ -z "$ipv6" ] || for settings in /proc/sys/net/ipv6/conf/*; do
    echo 1 >"$settings/autoconf"
    echo 1 >"$settings/accept_ra"
done

echo "MUSTER-STARTING ${image%%\?*}"
echo /sbin/modprobe >/proc/sys/kernel/modprobe
for folder in dev sys proc; do mount -o move /$folder /target/$folder; done
exec switch_root /target /lib/systemd/systemd
INIT
}

kernel=$(own_file "boot/vmlinuz-$version" {usr/,}"lib/modules/$version/vmlinuz") || refuse "has only a broken link in place of its kernel $version; build it with that kernel"
# Boot loaders for arm64 take no kernel with gzip.
gzip --decompress --force --stdout "$kernel" >"$dir/$kernel_name"

echo "making an initrd for the kernel $version"
mkdir -p "$root"/{bin,dev,proc,sys,etc,tmp}
add_drivers
add_busybox_and_curl
write_start
add_fetch
add_firmware
cp "$here/network-arguments.sh" "$root/etc/"
write_init
find "$root" -exec touch --no-dereference --date @0 {} +
(cd "$root" && find . | sort | cpio --quiet --create --format newc --reproducible --owner 0:0 | gzip -n) >"$dir/initrd.img"

echo "compressing the files of $NAME"
make_squashfs "$dir/root.squashfs"

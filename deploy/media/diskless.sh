#!/usr/bin/env bash
# Makes the files with which machines run a root archive from memory. root-archive.sh must have checked the archive.
#
#   diskless.sh ARCHIVE COMPRESSION KERNEL DIR
#
# writes DIR/root.squashfs, DIR/vmlinuz, which is the archive's kernel of the version KERNEL, and DIR/initrd.img with the
# NIC drivers of that kernel. With MUSTER_ARCH=arm64 the kernel is DIR/Image. $NAME is what messages call the archive.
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
export LC_ALL=C

archive=$1 compression=$2 version=$3 dir=$4
need mksquashfs:squashfs-tools depmod:kmod curl:curl cpio:cpio xz:xz-utils zstd:zstd
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT
root=$work/root files=$work/files

refuse() { echo "$NAME $*" >&2; exit 2; }

plain_archive() { if [ "$compression" = none ]; then cat; else "$compression" --decompress; fi <"$archive"; }

# No time in the squashfs is later than this one, so the same archive gives the same medium.
newest_time() {
    plain_archive | tar --list --verbose --full-time --utc --numeric-owner --ignore-zeros | grep -oE ' [0-9]{4}-[0-9-]{5} [0-9:]{8}' |
        sort | tail -n 1 | date --utc --file - +%s
}

# make_squashfs COMPRESSOR OPTION…: mksquashfs skips the top folder of an archive, and says so.
make_squashfs() {
    rm -f "$dir/root.squashfs"
    plain_archive | {
        SOURCE_DATE_EPOCH=$newest mksquashfs - "$dir/root.squashfs" -tar -quiet -no-progress -root-mode 755 -root-uid 0 -root-gid 0 -comp "$@" &&
            cat >/dev/null
    } 2>&1 | sed '/^Empty tar filename/d' >&2
}

# own_file PATH…: prints the first of these files of the archive. A link that leads out of it, to this host, does not count.
own_file() {
    local path
    for path; do
        path=$(realpath --quiet --canonicalize-existing "$files/$path") && [[ -f $path && $path = "$(realpath "$files")"/* ]] || continue
        echo "$path"
        return
    done
    return 1
}

# Sets $modules to a folder with the drivers of the kernel, not compressed, as add_modules needs them.
take_modules() {
    local found
    found=$(own_file {usr/,}"lib/modules/$version/modules.builtin") || refuse "has no modules for its kernel $version; build it with them"
    modules=$work/kernel/lib/modules/$version
    mkdir -p "$modules/kernel"
    (cd "$(dirname "$found")" && find . -type f \( -name '*.ko' -o -name '*.ko.*' -o -name 'modules.builtin*' -o -name modules.order \) \
        -not -path './kernel/sound/*' -not -path './kernel/drivers/gpu/*' -not -path './kernel/drivers/media/*' -print0 |
        xargs -0r cp --parents --link -t "$modules")
    find "$modules" -name '*.ko.xz' -print0 | xargs -0r -P "$(nproc)" -n 200 xz --decompress --force
    find "$modules" -name '*.ko.gz' -print0 | xargs -0r -P "$(nproc)" -n 200 gzip --decompress --force
    find "$modules" -name '*.ko.zst' -print0 | xargs -0r -P "$(nproc)" -n 200 zstd --decompress --quiet --force --rm
    depmod --basedir "$work/kernel" "$version" 2>/dev/null
    for name in loop squashfs overlay; do
        grep -q "/$name\.ko" "$modules"/modules.{dep,builtin} || refuse "has a kernel without the module $name; build it with the kernel of its distribution"
    done
}

# Drivers that a vendor has added or replaced are outside of the kernel's own folders.
vendor_nic_drivers() {
    local path
    sed -n '\,^kernel/,!s/:.*//p' "$modules/modules.dep" | while read -r path; do
        ! grep -qa register_netdev "$modules/$path" || basename "$path" .ko
    done
}

add_firmware() {
    local name ending found
    find "$root/lib/modules" -name '*.ko' -exec modinfo --field firmware {} + | sort -u | while read -r name; do
        for ending in '' .xz .zst; do
            [[ $name != *..* ]] && found=$(own_file {usr/,}lib/firmware/{updates/,}"$name$ending") || continue
            install -D -m 644 "$found" "$root/lib/firmware/$name$ending"
        done
    done
}

# busybox can neither check a certificate nor choose its own port.
add_busybox_and_curl() {
    local package
    unpack "$work/host" busybox-static
    busybox=$(find "$work/host" -path '*/bin/busybox')
    if [ "$debian_arch" = amd64 ]; then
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
# shellcheck disable=SC2154 # `fetch` sets $sum and $expected.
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
fetch cat >/image/root.squashfs || again "cannot fetch $image"
[ "$sum" = "$expected" ] || again "the image is damaged: its SHA-256 is $sum, expected $expected"
# The files that the OS writes may take half of the memory that is left.
mount -t tmpfs -o "size=$(($(sed -n 's/^MemAvailable: *\([0-9]*\).*/\1/p' /proc/meminfo) / 2))k" changes /changes
mkdir /changes/upper /changes/work
modprobe -qa loop squashfs overlay
mount -t squashfs -o loop,ro /image/root.squashfs /lower || again "cannot mount $image"
mount -t overlay -o lowerdir=/lower,upperdir=/changes/upper,workdir=/changes/work diskless /target || again "cannot mount an overlay"
mkdir -p /target/dev /target/proc /target/sys /target/run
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
exec switch_root /target /usr/lib/systemd/systemd
INIT
}

echo "compressing the files of $NAME"
newest=$(newest_time)
make_squashfs zstd -Xcompression-level 6
unsquashfs -quiet -no-progress -no-xattrs -dest "$files" "$dir/root.squashfs" boot {usr/,}lib/{"modules/$version",firmware} >/dev/null
if ! config=$(own_file "boot/config-$version" {usr/,}"lib/modules/$version/config") || ! grep -qx CONFIG_SQUASHFS_ZSTD=y "$config"; then
    echo "compressing them again with gzip, because the kernel $version may lack zstd"
    make_squashfs gzip
fi
kernel=$(own_file "boot/vmlinuz-$version" {usr/,}"lib/modules/$version/vmlinuz") || refuse "has only a link in place of its kernel $version"
# Boot loaders for arm64 take no kernel with gzip.
gzip --decompress --force --stdout "$kernel" >"$dir/$kernel_name"

echo "making an initrd for the kernel $version"
take_modules
mkdir -p "$root"/{bin,dev,proc,sys,etc,tmp}
add_busybox_and_curl
write_start
# shellcheck disable=SC2046 # A list of names.
add_modules loop squashfs overlay bonding 8021q $(vendor_nic_drivers)
# shellcheck disable=SC2119 # The firmware comes from the archive.
add_network
add_firmware
cp "$here/network-arguments.sh" "$root/etc/"
write_init
find "$root" -exec touch --no-dereference --date @0 {} +
(cd "$root" && find . | sort | cpio --quiet --create --format newc --reproducible --owner 0:0 | gzip -n) >"$dir/initrd.img"

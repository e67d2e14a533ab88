# Functions for the scripts that make what machines boot. They source this file. It downloads a Debian kernel and
# busybox with apt and unpacks them, but never installs them, so the host keeps its own kernel.
#
# Results are reused, also the packages in $cache. To get a newer kernel, remove that directory.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster
# The tools that make file systems are in /usr/sbin and /sbin, which not every user has in PATH.
PATH=$PATH:/usr/sbin:/sbin

# The tools that image.sh needs.
image_tools=(mke2fs:e2fsprogs mkfs.fat:dosfstools mcopy:mtools grub-mkimage:grub-common
    /usr/lib/grub/i386-pc:grub-pc-bin /usr/lib/grub/x86_64-efi:grub-efi-amd64-bin)

# need TOOL:PACKAGE…: if a command or file is missing, says which packages to install and ends the script.
need() {
    local tool missing=()
    for tool in "$@"; do
        [ -e "${tool%:*}" ] || command -v "${tool%:*}" >/dev/null || missing+=("${tool#*:}")
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    echo "$(basename "$0"): some tools are missing; run: apt install ${missing[*]}" >&2
    exit 1
}

# begin DIR [OPTION…]: makes DIR, and the temporary directory `work`. If DIR already has the result of the same
# scripts with the same options, this ends the script. A second script for the same DIR waits for the first.
begin() {
    local here name
    here=$(dirname "${BASH_SOURCE[0]}") name=$(basename "$0")
    dir=$1
    shift
    stamp=$({ cat "$here"/{assemble.sh,image.sh} "$0"; echo "$*"; } | sha256sum)
    mkdir -p "$dir"
    dir=$(cd "$dir" && pwd)
    exec 9>"$dir/.lock"
    flock 9
    if [ "$(cat "$dir/.stamp" 2>/dev/null || true)" = "$stamp" ] && (cd "$dir" && ls $(cat .files 2>/dev/null) >/dev/null 2>&1); then
        echo "${name%.sh}: reusing $dir, made on $(date -r "$dir/.stamp" +%F); to make it again, remove it first"
        exit 0
    fi
    work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
    trap 'rm -rf "$work"' EXIT
}

# finish FILE…: copies these files from `work` to DIR, and marks DIR as complete.
finish() {
    [ $# -eq 0 ] || (cd "$work" && install -m 644 -t "$dir" "$@")
    echo "$@" >"$dir/.files"
    echo "$stamp" >"$dir/.stamp"
}

# begin_initramfs KERNEL: makes `root` with busybox and /etc/start.sh. The caller adds drivers and an init. KERNEL is
# a Debian package: linux-image-amd64, or linux-image-cloud-amd64, which has only drivers for virtual machines.
begin_initramfs() {
    root=$work/root
    unpack_kernel "$1"
    mkdir -p "$root"/{bin,dev,proc,sys,etc,tmp}
    install -m 755 "$busybox" "$root/bin/busybox"
    write_start
}

# unpack DIR PACKAGE…: downloads packages and unpacks their files into DIR.
unpack() {
    local to=$1 package
    shift
    download() { (cd "$work" && apt-get -o APT::Sandbox::User=root -o Acquire::Retries=3 download -qq "$@"); }
    # If the package lists are out of date, they name files that the archive no longer has.
    download "$@" || { apt-get update -qq || true; download "$@"; }
    for package in "$work"/*.deb; do
        dpkg-deb --extract "$package" "$to"
        rm "$package"
    done
}

# unpack_kernel PACKAGE: downloads a kernel and busybox once, and sets `version`, `busybox`, `kernel` and `modules`.
unpack_kernel() {
    local packages=$cache/$1 unpacked=$cache/$1/unpacked
    mkdir -p "$packages"
    exec 8>"$packages/.lock"
    flock 8
    if [ ! -e "$packages/.version" ]; then
        local found=
        for _ in 1 2; do
            found=$(LC_ALL=C apt-cache depends "$1" | sed -n 's/^ *Depends: \(linux-image-[0-9].*\)/\1/p' | head -n 1)
            [ -z "$found" ] || break
            apt-get update -qq || true
        done
        [ -n "$found" ] || { echo "$0: apt does not find the package $1; check the sources of apt" >&2; exit 1; }
        echo "downloading $found and busybox-static with apt-get (unpacked, not installed)"
        rm -rf "$unpacked"
        unpack "$unpacked" "$found" busybox-static
        # Releases after Debian 12 have everything in /usr, and compressed modules.
        [ -e "$unpacked/bin" ] || ln -s usr/bin usr/lib "$unpacked"
        find "$unpacked/lib/modules" -name '*.ko.xz' -exec "$unpacked/bin/busybox" unxz {} +
        "$unpacked/bin/busybox" depmod -b "$unpacked" "${found#linux-image-}"
        echo "${found#linux-image-}" >"$packages/.version"
    fi
    version=$(cat "$packages/.version")
    busybox=$unpacked/bin/busybox
    kernel=$unpacked/boot/vmlinuz-$version
    modules=$unpacked/lib/modules/$version
    exec 8>&-
}

# add_modules NAME…: adds drivers to `root`, with all modules that they need.
add_modules() {
    local name
    local to=$root/lib/modules/$version
    mkdir -p "$to/kernel"
    for name in "$@"; do
        # Lines of modules.dep are `DRIVER: MODULE…`, with paths relative to that file.
        sed -n "s|^\([^:]*/$name\.ko\):|\1|p" "$modules/modules.dep"
    done | tr ' ' '\n' | sort -u | (cd "$modules" && xargs cp -t "$to/kernel")
    : >"$to/modules.order"
    cp "$modules/modules.builtin" "$to/"
    "$busybox" depmod -b "$root" "$version"
}

# pack FILE: packs `root` as an initramfs.
pack() {
    (cd "$root" && find . | sort | "$busybox" cpio -o -H newc 2>/dev/null | gzip -9n) >"$work/$1"
}

# Writes /etc/start.sh, which each init sources first, and the script for udhcpc.
write_start() {
    cat >"$root/etc/start.sh" <<'START'
export PATH=/bin
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
exec >/dev/console 2>&1 </dev/null
echo "MUSTER-KERNEL $(uname -r) up"
# The kernel runs this program to load the drivers that it asks for itself.
echo /bin/modprobe >/proc/sys/kernel/modprobe

# argument NAME [DEFAULT]: prints the value of an argument on the kernel command line.
argument() {
    for word in $(cat /proc/cmdline); do
        case $word in
            "$1="*) echo "${word#"$1="}"; return ;;
        esac
    done
    echo "$2"
}

# until_there FILE: waits up to 5 seconds for a device.
until_there() {
    tries=0
    while [ ! -e "$1" ] && [ $tries -lt 50 ]; do tries=$((tries + 1)); sleep 0.1; done
    [ -e "$1" ]
}

# load_drivers: loads the drivers of all devices, until these drivers find no further devices.
load_drivers() {
    while found=$(cat /sys/bus/*/devices/*/modalias | sort -u); [ "$found" != "$driven" ]; do
        driven=$found
        modprobe -qa $found
    done
}

# network_up: gets a lease on the first network card that can. The card in BOOTIF=01-MAC is tried first: pxelinux
# writes there which card the machine booted from. Then each card with a link is tried. There are up to four rounds.
network_up() {
    load_drivers
    until_there /sys/class/net/eth0 || { echo "MUSTER-FAILED found no network card with a driver"; return 1; }
    booted=$(argument BOOTIF | tr A-F- a-f:)
    for round in 1 2 3 4; do
        first= others=
        for card in $(ls /sys/class/net | grep ^eth); do
            ip link set "$card" up
            case 01:$(cat "/sys/class/net/$card/address") in
                "$booted") first=$card ;;
                *) others="$others $card" ;;
            esac
        done
        # Links take some seconds to come up.
        tries=0
        until grep -qs 1 /sys/class/net/${first:-eth*}/carrier || [ $tries = 100 ]; do
            tries=$((tries + 1))
            sleep 0.1
        done
        for card in $first $others; do
            name="$card ($(cat "/sys/class/net/$card/address"))"
            if ! grep -qs 1 "/sys/class/net/$card/carrier"; then
                echo "MUSTER-CARD $name has no link"
            elif udhcpc -i "$card" -s /etc/udhcpc -n -q -f -t 8 -T 2; then
                # Switch the other cards off, because they would answer ARP requests for this address.
                for other in $first $others; do [ "$other" = "$card" ] || ip link set "$other" down; done
                ip link set lo up
                return 0
            else
                echo "MUSTER-CARD $name got no lease"
            fi
        done
    done
    echo "MUSTER-FAILED no network card got a lease; check the cables and the DHCP server"
    return 1
}

# anywhere PATH [ARGUMENT…]: fetches PATH with wget from the first of $bases that has it. The answer is in
# /tmp/answer, its URL in $from. `wget -T` crashes in this busybox, so timeout(1) limits the time.
anywhere() {
    path=$1
    shift
    round=0
    while [ $round -lt 20 ]; do
        for url in $bases; do
            if timeout 5 wget -q -O /tmp/answer "$@" "$url/$path"; then from=$url/${path%%\?*}; return 0; fi
            echo "MUSTER-RETRY $url/${path%%\?*} failed"
        done
        round=$((round + 1))
        sleep 1
    done
    echo "MUSTER-FAILED the request for ${path%%\?*} failed on every node"
    return 1
}
START
    cat >"$root/etc/udhcpc" <<'UDHCPC'
#!/bin/busybox sh
[ "$1" = bound ] || [ "$1" = renew ] || exit 0
ip addr flush dev "$interface"
ip addr add "$ip/${mask:-24}" dev "$interface"
for gateway in $router; do ip route add default via "$gateway" && break; done
echo "MUSTER-LEASE $ip from ${serverid:-?}"
UDHCPC
    chmod 755 "$root/etc/udhcpc"
}

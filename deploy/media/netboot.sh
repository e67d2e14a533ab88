# What the initrds of installer.sh, rescue.sh and discovery.sh share: they fetch a file from whichever node lives. This
# file is sourced after begin_initramfs of assemble.sh.
. "$(dirname "${BASH_SOURCE[0]}")/target.sh"

# drivers FOLDERS: prints the drivers in the folders that match this pattern. It leaves out those for CDs, and those
# for Fibre Channel and iSCSI, because other machines may use those disks.
drivers() {
    sed -nE "/sr_mod|scsi_transport_(fc|iscsi)/d; \,^kernel/drivers/($1)/,s,^[^:]*/(.*)\.ko:.*,\1,p" "$modules/modules.dep"
}

# add_disk_drivers NAME…: adds the drivers of disks and their controllers to `root`, and these.
add_disk_drivers() {
    add_modules "$@" hv_storvsc nvme mtip32xx virtio_blk xen-blkfront $(drivers 'ata|message|scsi')
}

# add_programs FILE…: adds programs to /sbin of `root`, with their libraries.
add_programs() {
    install -D -t "$root/sbin" "$@"
    if [ "$debian_arch" = amd64 ]; then add_host_libraries "$@"; else add_unpacked_libraries "$@"; fi
}

# add_host_libraries FILE…: adds the libraries of programs to `root`: those in $work/tools, or else the host's.
add_host_libraries() {
    local library unpacked=$work/tools/usr/lib/x86_64-linux-gnu:$work/tools/lib/x86_64-linux-gnu
    for library in $(LD_LIBRARY_PATH=$unpacked ldd "$@" | grep -o '/[^ ]* '); do
        install -D "$library" "$root${library#"$work/tools"}"
    done
}

# add_unpacked_libraries FILE…: the same for programs that this host cannot run. All libraries must be in $work/tools.
# They go to /lib, where programs for arm64 also expect their loader.
add_unpacked_libraries() {
    local name library
    for name in $(LC_ALL=C readelf --dynamic "$@" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
        [ ! -e "$root/lib/$name" ] || continue
        library=$(find "$work/tools" -path "*/aarch64-linux-gnu/$name" -print -quit)
        [ -n "$library" ] || { echo "$0: no unpacked package has the library $name" >&2; exit 1; }
        install -D "$library" "$root/lib/$name"
        add_unpacked_libraries "$library"
    done
}

# libraries_of PACKAGE…: prints the packages of libraries that these need directly, except for the C library.
libraries_of() {
    LC_ALL=C apt-cache depends "$@" | sed -n '/libc6/d; s/^ *\(Pre\)\?Depends: lib/lib/p' | sort -u
}

# Prints the drivers of network cards, and those that lead to them.
nic_drivers() {
    printf '%s\n' virtio_{pci,net} xen-netfront
    drivers 'net/(ethernet|hyperv|phy|vmxnet3)|pci/controller'
    # The NICs that are part of a chip depend on these, without naming them.
    [ "$debian_arch" = amd64 ] || { echo virtio_mmio; drivers 'net/mdio|net/pcs|phy'; }
}

# add_network PACKAGE…: adds the drivers of network cards to `root`, the firmware in these packages, and /etc/fetch.sh.
add_network() {
    add_modules $(nic_drivers)
    if [ $# -gt 0 ]; then
        unpack "$work/firmware" "$@"
        find "$work/firmware" -path '*lib/firmware' -exec cp -r {} "$root/lib/" \; -prune
    fi
    add_fetch
}

# Adds /etc/fetch.sh to `root`, with the program that it needs.
add_fetch() {
    # The sha256sum of busybox is much slower.
    if [ "$debian_arch" = amd64 ]; then
        add_programs /usr/bin/sha256sum
    else
        need readelf:binutils
        # shellcheck disable=SC2046 # A list of names.
        unpack "$work/tools" coreutils libc6 zlib1g libzstd1 $(libraries_of coreutils)
        add_programs "$work/tools/usr/bin/sha256sum"
    fi
    write_fetch
}

# Writes /etc/fetch.sh. It fetches $image from $bases: an artifact, or the path of a URL if it begins with `/`.
write_fetch() {
    cat >"$root/etc/fetch.sh" <<'FETCH'
set -o pipefail

# The image is fetched in pieces of this many bytes, and each may take this many seconds. What has arrived by then is
# kept, so a node that stops answering costs no more than this time.
PIECE=4194304
PIECE_SECS=20
cr=$(printf '\r')

# piece HOST:PORT: fetches a piece of the image, from $offset on, into /tmp/piece. /tmp/total then has the
# length of the image, and /tmp/digest its SHA-256.
piece() {
    host=${1%:*}
    host=${host#[}
    host=${host%]}
    : >/tmp/piece
    # The pipe is open for reading and writing, so that nc never sees its end. Otherwise nc would close its side of the
    # connection after the request, and the server would think that the client is gone.
    rm -f /tmp/request
    mkfifo /tmp/request
    exec 3<>/tmp/request
    printf 'GET %s HTTP/1.1\r\nHost: %s\r\nRange: bytes=%s-%s\r\nConnection: close\r\n\r\n' \
        "$folder$image" "$1" "$offset" $((offset + PIECE - 1)) >&3
    timeout $PIECE_SECS nc -w 5 "$host" "${1##*:}" <&3 | {
        read -r _ status _
        while read -r name value && [ "$name" != "$cr" ]; do
            value=${value%"$cr"}
            case $name in
                [Cc]ontent-[Rr]ange:) total=${value##*/} ;;
                [Ee][Tt]ag:) digest=$(echo "$value" | tr -d '"') ;;
            esac
        done
        if [ "$status" = 206 ]; then
            echo "$total" >/tmp/total
            echo "$digest" >/tmp/digest
            cat >/tmp/piece
        elif [ -n "$status" ]; then
            echo "MUSTER-REFUSED $host answered with HTTP status $status" >&2
        fi
    }
}

# pieces: writes the whole image to stdout and to descriptor 4. When a node fails, the next one continues.
pieces() {
    offset=0 total= failures=0
    case $image in /*) folder= ;; *) folder=/artifacts/ ;; esac
    set -- $bases
    while [ "$offset" != "$total" ]; do
        [ $failures -lt 120 ] || { echo "MUSTER-RETRY no node could send $image" >&2; return 1; }
        place=${1#http://}
        place=${place%%/*}
        piece "$place"
        came=$(stat -c %s /tmp/piece)
        cat /tmp/piece && cat /tmp/piece >&4 || return 1
        if [ "$came" -gt 0 ]; then
            offset=$((offset + came)) failures=0
            total=$(cat /tmp/total)
            # All further pieces must be from the same version of the image.
            case $image in *\?sha256=*) ;; *) image="$image?sha256=$(cat /tmp/digest)" ;; esac
            echo "MUSTER-IMAGE $offset of $total bytes, from $place" >&2
        fi
        if [ "$came" -lt $PIECE ] && [ "$offset" != "$total" ]; then
            failures=$((failures + 1))
            [ "$came" -gt 0 ] || [ $((failures % $#)) -ne 0 ] || sleep 1
            echo "MUSTER-RETRY $place failed at $offset" >&2
            failed=$1
            shift
            set -- "$@" "$failed"
        fi
    done
}

# fetch COMMAND…: pipes the image into a command. Then $sum is its SHA-256, and $expected what that should be.
fetch() {
    mkfifo /tmp/copy
    /sbin/sha256sum </tmp/copy >/tmp/sum &
    pieces 4>/tmp/copy | "$@" || return 1
    wait
    read -r sum _ </tmp/sum
    case $image in
        *\?sha256=*) expected=${image#*\?sha256=} ;;
        *) expected=$(cat /tmp/digest) ;;
    esac
}
FETCH
}

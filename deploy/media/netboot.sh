# What the initrds of installer.sh, rescue.sh and discovery.sh share: drivers, programs and the agent. This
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

# add_network PACKAGE…: adds the drivers of network cards to `root`, the firmware in these packages.
add_network() {
    add_modules $(nic_drivers)
    if [ $# -gt 0 ]; then
        unpack "$work/firmware" "$@"
        find "$work/firmware" -path '*lib/firmware' -exec cp -r {} "$root/lib/" \; -prune
    fi
}

# Adds the agent to `root`, and /etc/fetch.sh, which downloads $image with it.
add_fetch() {
    install -m 755 "$AGENT" "$root/bin/muster-agent"
    cat >"$root/etc/fetch.sh" <<'FETCH'
set -o pipefail
export MUSTER_URLS="$(argument muster.urls)"

# unpacked_image MEBIBYTE: prints the image for a reader that stops there. Only a long way is worth sharing.
unpacked_image() {
    MUSTER_TOKEN=$([ "$1" -lt 64 ] || argument muster.token) muster-agent download "$image" --unpack
}

# fetch FLAG…: downloads the image, and shares it with other machines meanwhile. /tmp/unfetched then has why it failed.
fetch() {
    MUSTER_TOKEN=$(argument muster.token) muster-agent download "$image" "$@" 2>&1 | tee /tmp/fetched
    fetched=$?
    tail -n 1 /tmp/fetched >/tmp/unfetched
    return $fetched
}
FETCH
}

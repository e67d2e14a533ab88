#!/usr/bin/env bash
# Fills a directory with the files of a medium that Muster builds itself. `muster media add` runs this script.
#
#   medium.sh [--rebuild] [--disk FILE | --root FILE] disk|root|diskless|live|discovery DIR [PACKAGE…]
#
# `disk` is the installer with $DISK_IMAGE, by default disk.img.zst: a Debian with cloud-init, or the image FILE. `live` is the rescue system.
# `root` is the rescue system with root.archive, which it installs: a Debian with cloud-init, or the archive FILE.
# `diskless` runs such an archive from memory. With --root, FILE can also be a container image, or docker://REFERENCE.
# `discovery` is the discovery system. All of them have the agent that $AGENT names. $MUSTER_ARCH is x86_64, the default, or arm64.
# DIR/about.txt says what the medium is. What was built is kept for the next time; --rebuild does not use it.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/assemble.sh"
. "$here/target.sh"
# The files of the systems get their modes from this.
umask 022

rebuild= disk= archive=
[ "$1" != --rebuild ] || { rebuild=yes; shift; }
[ "$1" != --disk ] || { disk=$2; shift 2; }
[ "$1" != --root ] || { archive=$2; shift 2; }
recipe=$1 out=$2
shift 2
firmware=()
for package in "$@"; do [[ $package != firmware-* ]] || firmware+=("$package"); done

refuse() { echo "$*" >&2; exit 2; }

# hex FILE OFFSET LENGTH: prints some bytes of a file, or nothing if it is shorter.
hex() { od -An -tx1 -j "$2" -N "$3" "$1" 2>/dev/null | tr -d ' ' || true; }

# from_qcow2: converts the user's image, and sets $source to the result.
from_qcow2() {
    need qemu-img:qemu-utils
    local about
    about=$(LC_ALL=C qemu-img info -f qcow2 "$disk")
    # Such an image would bring other files of this host into the medium.
    ! grep -Eq '^ *(backing|data) file:' <<<"$about" ||
        refuse "$disk refers to another file; if you trust it, first run: qemu-img convert -O raw ${disk@Q} disk.raw"
    echo "converting $disk"
    source=$work/disk.raw
    qemu-img convert -f qcow2 -O raw "$disk" "$source"
}

# pack_disk: compresses stdin into the medium. A cluster before schema 10 knows only disk.img.gz.
pack_disk() {
    case ${DISK_IMAGE:=disk.img.zst} in
        *.gz) gzip -1n ;;
        *) zstd --quiet -T0 ;;
    esac >"$out/$DISK_IMAGE"
}

# take_disk: adds the user's image. The first bytes tell its format: Ubuntu's `.img` is qcow2.
take_disk() {
    local source=$disk unpack=cat
    case $(hex "$disk" 0 4) in
        1f8b*) unpack=zcat ;;
        fd377a58) unpack=xzcat && need xzcat:xz-utils ;;
        28b52ffd) unpack=zstdcat ;;
        514649fb) from_qcow2 ;;
    esac
    $unpack <"$source" 2>/dev/null | head -c 65536 >"$work/head" || true
    [ "$(hex "$work/head" 32769 5)" != 4344303031 ] || refuse "$disk is an ISO; run: muster media import ${disk@Q}"
    [ "$(hex "$work/head" 257 5)" != 7573746172 ] ||
        refuse "$disk is a tar archive; if it has a root file system, use --root in place of --disk, or else unpack it"
    [ "$(hex "$work/head" 510 2)" = 55aa ] ||
        refuse "$disk has no partition table; unpack it if it is an archive, or run: qemu-img convert -O raw ${disk@Q} disk.raw"
    echo "checking and compressing $disk"
    $unpack <"$source" | pack_disk || refuse "cannot copy $disk; if it is damaged, download it again"
}

fact() { sed -n "s/^$1: //p" "$work/image/facts"; }

# take_archive SOURCE: makes the files of the medium that come from a root archive or a container image, and notes what it has.
take_archive() {
    mkdir "$work/image"
    "$here/root-archive.sh" "$1" "$recipe" "$work/image"
    if [ "$recipe" = diskless ]; then
        NAME=$1 "$here/diskless.sh" "$work/image/root" "$(fact kernel)" "$out"
        rm -rf "$work/image/root"
        return
    fi
    mv "$work/image/root.archive" "$out"
    # An encrypted OS sets up the network with this, to reach its Tang servers.
    [[ " $(fact tools) " != *" clevis "* ]] || cp "$here/network-arguments.sh" "$out"
}

# Prints the version of the user's image. Those that are built again under one name differ by their digests.
own_version() {
    local name digest=
    name=$(basename "$disk$archive" | tr -d '\n')
    [ ! -s "$work/image/image-name" ] || name=$(basename "$(head -n 1 "$work/image/image-name")")
    [ -z "$archive" ] || digest=$(fact image_digest | cut -d : -f 2)
    [ "$recipe" != diskless ] || digest=${digest:-$(fact root_sha256)}
    [ -z "$digest" ] || name=${name%%@sha256:*}@${digest:0:12}
    echo "$name"
}

# build NAME[-VARIANT] OPTIONS PACKAGE…: runs NAME.sh, and copies its files. $made is then the day on which they were made.
build() {
    local dir=$built/$1
    [ -z "$rebuild" ] || rm -rf "$dir"
    echo "$1: building"
    "$here/${1%-*}.sh" $2 "$dir" "${@:3}" 7>&- | sed -u 's/to make it again, .*/for newer packages, add --rebuild/'
    cp "$dir"/* "$out"
    made=$(date -r "$dir/.stamp" +%F)
}

# Debian's shim and GRUB, with which its kernel boots under Secure Boot.
add_signed_loaders() {
    local dir=$built/signed
    if [ -n "$rebuild" ] || [ ! -e "$dir/grub.efi" ]; then
        echo "downloading the signed boot loaders"
        use_target_packages
        unpack "$work/signed" shim-signed "grub-efi-$debian_arch-signed"
        install -D -m 644 "$work/signed/usr/lib/shim/shim$efi_arch.efi.signed" "$dir/shim.efi"
        install -m 644 "$work"/signed/usr/lib/grub/*-efi-signed/"grubnet$efi_arch.efi.signed" "$dir/grub.efi"
    fi
    cp "$dir"/* "$out"
}

grep -qsx ID=debian /etc/os-release && [ "$(dpkg --print-architecture)" = amd64 ] ||
    refuse "this medium is built from Debian's packages; run the command on a host with Debian 12 or later for amd64, or" \
        "get its archive from a release of Muster and run: muster media import FILE.tar"
[ -z "$disk$archive" ] || [ ${#firmware[@]} = $# ] ||
    refuse "with --disk or --root FILE, --package takes only firmware for the installer; set the param \`packages\` for the others"
[ -z "$archive" ] || [ "$recipe" != diskless ] || [ $# = 0 ] ||
    refuse "diskless machines get their drivers and firmware from the image; build it with them, and leave out --package"
[[ $recipe != disk && $recipe != root && $recipe != diskless ]] || [ -n "$disk$archive" ] || [ "$debian_arch" = amd64 ] ||
    refuse "Muster builds its Debian image only for x86_64; get a cloud image for arm64, and add --disk FILE or --root FILE"
find_agent
[ "$recipe" != disk ] || need zstd:zstd
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT
[ -z "$rebuild" ] || rm -f "$cache/busybox"
[ -z "$disk" ] || take_disk
[ -z "$archive" ] || take_archive "$archive"

# A build with other packages must not replace the files before they are copied.
built=$cache/built
[ "$debian_arch" = amd64 ] || built+=-$debian_arch
mkdir -p "$built"
exec 7>"$built/.lock"
flock --nonblock 7 || { echo "waiting for another build on this host"; flock 7; }
[ -z "$rebuild" ] || [ "$debian_arch" != amd64 ] || rm -f "$cache/linux-image-amd64/.version"

if [ "$recipe" = live ]; then
    build rescue '' "$@"
    echo "version: Debian 12 of $made" >"$out/about.txt"
elif [ "$recipe" = discovery ]; then
    [ ${#firmware[@]} = $# ] || refuse "the discovery system takes only firmware with --package"
    # This host cannot run the agent for arm64.
    agent=$([ "$debian_arch" = amd64 ] && "$AGENT" --version || echo muster-agent)
    build discovery '' "$@"
    install -m 644 "$AGENT" "$out/muster-agent"
    echo "version: $agent, Debian 12 of $made" >"$out/about.txt"
elif [ -n "$disk$archive" ]; then
    echo "version: $(own_version)" >"$out/about.txt"
elif [ "$recipe" = root ] || [ "$recipe" = diskless ]; then
    build debian-root '--cloud-init --root' "$@"
    take_archive "$out/root.tar.zst"
    rm "$out/root.tar.zst"
    printf 'version: Debian 12 of %s\nsuite: bookworm\n' "$made" >"$out/about.txt"
else
    build debian --cloud-init "$@"
    zcat "$out/debian.img.gz" | pack_disk
    rm "$out/debian.img.gz"
    printf 'version: Debian 12 of %s\nsuite: bookworm\n' "$made" >"$out/about.txt"
fi
# Older media lack this line, and ignore the arguments in network-arguments.sh.
[ "$recipe" = discovery ] || echo "network: dracut" >>"$out/about.txt"
# Older media lack this one, and work only with IPv4.
echo "ipv6: yes" >>"$out/about.txt"
[ "$recipe" != disk ] || build installer '' "${firmware[@]}"
if [ "$recipe" = root ]; then
    cat "$work/image/facts" >>"$out/about.txt"
    # The rescue system of older media has no agent.
    echo "agent: yes" >>"$out/about.txt"
    build rescue '' "${firmware[@]}"
elif [ "$recipe" = diskless ]; then
    grep -E '^(family|kernel|network_by|selinux|tools|image_digest|image_id): ' "$work/image/facts" >>"$out/about.txt"
    echo "diskless_mib: $(($(stat -c %s "$out/root.squashfs") / 1048576 + 1))" >>"$out/about.txt"
fi
add_signed_loaders

#!/usr/bin/env bash
# Unpacks a root archive or a container image, and repairs it so that it boots on a machine, or refuses it. Needs root.
#
#   root-archive.sh FILE|docker://REFERENCE root|diskless DIR
#
# For `root` it writes DIR/root.archive, and for `diskless` the folder DIR/root. DIR is also its working directory, which other
# users must not be able to enter. DIR/facts gets what machines need to know:
#
#   root: zstd                 how root.archive is compressed; older media also have gzip, xz or none
#   root_sha256, root_bytes    its digest and its length; for `diskless`, the digest of FILE
#   family: debian|el
#   kernel: VERSION            the oldest kernel; for `diskless`, the one that the distribution would boot
#   network_by: netplan|network-manager|networkd|ifupdown     what takes cloud-init's network config
#   selinux: enforcing|permissive     only if it has a policy that is not disabled
#   tools: WORD…               `bios` and `uefi` for its GRUB, and the others in root-checks.sh
#   sizes: /FOLDER=MIB…        the largest folders below /
#   image_digest, image_id     only for a container image, whose tag is in DIR/image-name
#
# It prints each repair. A refusal names all faults, and ends with status 2. $MUSTER_ARCH is as in target.sh.
# Each line of $ALLOWED_KEYS is the path of a private key that the image may have.
# shellcheck disable=SC2034,SC2154 # Shares variables with the files that it sources.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/assemble.sh"
. "$here/target.sh"
. "$here/container-image.sh"
. "$here/root-checks.sh"
export LC_ALL=C
umask 022

archive=$1 source_name=$1 use=$2 work=$3
root=$work/root

refuse() { echo "$*" >&2; exit 2; }

# Sets $compression too. GNU tar writes nothing through a link that leads out of the folder.
unpack_root() {
    case $(od -An -tx1 -N 4 "$archive" | tr -d ' ') in
        1f8b*) compression=gzip ;;
        fd377a58) compression=xz && need xz:xz-utils ;;
        28b52ffd) compression=zstd ;;
        *) compression=none ;;
    esac
    mkdir "$root"
    tar --extract --numeric-owner --preserve-permissions --acls --selinux --xattrs --xattrs-include='*' --warning=no-timestamp \
        --warning=no-unknown-keyword --force-local --file "$archive" --directory "$root" 2>"$work/errors" && [ -n "$(ls -A "$root")" ] ||
        refuse "$source_name is no tar archive with gzip, xz or zstd, is damaged, or does not fit into ${TMPDIR:-/var/tmp};" \
            "a disk image needs --disk. $(tail -n 2 "$work/errors")"
    # tar only warns of these.
    ! grep -Em 1 "Cannot set ('security\.|POSIX ACLs|SELinux)" "$work/errors" >&2 ||
        refuse "the files of $source_name would lose their attributes in ${TMPDIR:-/var/tmp}; set TMPDIR to a folder on ext4 or XFS," \
            "and run the command outside of a container"
}

# Machines mount other file systems over these folders.
empty_mount_points() {
    local folder
    for folder in "$root"/{dev,proc,sys}; do
        [[ -d $folder && ! -L $folder ]] || { rm -f "$folder" && mkdir "$folder"; }
        find "$folder" -mindepth 1 -delete
    done
}

# A write to a device would reach this host, and one to a pipe would hang. The device 0:0 is a whiteout of overlayfs.
remove_special_files() {
    local file
    find "$root" -type b,c,p -print0 | while read -r -d '' file; do
        [[ ! -c $file || $(stat -c %t:%T "$file") != 0:0 ]] || continue
        rm "$file"
        echo "repaired: removed the device or pipe ${file#"$root"}"
    done
}

# In a chroot, no link of the image leads to this host. Only busybox runs there, which starts its commands as /proc/self/exe.
repair_root() {
    local busybox report
    busybox=$("$here/busybox.sh")
    empty_mount_points
    remove_special_files >"$work/repairs"
    install -D "$busybox" "$root/proc/self/exe"
    mkdir "$root/proc/bin"
    ln -s ../self/exe "$root/proc/bin/busybox"
    cp "$here"/{repair,repair-cloud-init,repair-keys,repair-network,shared-repairs}.sh "$root/proc"
    printf '%s\n' "${ALLOWED_KEYS:-}" >"$root/proc/allowed-keys"
    env -i "$(command -v chroot)" "$root" /proc/bin/busybox --install -s /proc/bin
    env -i PATH=/proc/bin "$(command -v chroot)" "$root" /proc/bin/sh /proc/repair.sh "$use" "$family" "$is_container" >>"$work/repairs"
    for report in facts faults kernels; do cp --no-dereference "$root/proc/$report" "$work/found-$report"; done
    empty_mount_points
    chown 0:0 "$root"
    chmod 755 "$root"
}

# What this run has written gets the time of the image's newest file, so that the same image gives the same bytes.
reset_times() {
    local newest
    newest=$(find "$root" ! -newermt "@$started" -printf '%Ts\n' | sort -n | tail -n 1)
    find "$root" -newermt "@$started" -exec touch --no-dereference --date "@${newest:-0}" {} +
}

# ACLs go as extended attributes, because --acls would write the names that this host has for their users and groups. Later
# formats for sparse files contain the ID of the process.
pack_root() {
    tar --create --sort=name --numeric-owner --xattrs --xattrs-include='*' --sparse --sparse-version=0.0 --directory "$root" \
        --pax-option='exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime' . | zstd --quiet --force -T0 -o "$work/root.archive"
    rm -rf "$root"
}

digest_of() { sha256sum <"$1" | cut -d ' ' -f 1; }

[ "$(id -u)" = 0 ] || refuse "the files of $source_name must keep their owners; run this command again with sudo"
need zstd:zstd
# The clock of file systems lags by some milliseconds.
started=$(date --date '-0.05 seconds' +%s.%N) is_container=
: >"$work/facts"
if [[ $archive = docker://* ]]; then
    flatten_image "$archive"
else
    echo "unpacking $source_name"
    unpack_root
    list_root
    if has manifest.json && ! has etc; then
        flatten_archive docker-archive "$compression"
    elif has oci-layout && ! has etc; then
        flatten_archive oci-archive "$compression"
    fi
fi

echo "checking $source_name"
[ -z "$is_container" ] || list_root
find_family
repair_root
list_root
find_tools
choose_kernel
refuse_faults
cat "$work/repairs"
reset_times
printf '%s\n' "family: $family" "kernel: $kernel" "tools: ${tools[*]}" "sizes: $(folder_sizes)" | cat - "$work/found-facts" >>"$work/facts"
if [ "$use" = root ]; then
    echo "packing $source_name"
    pack_root
    printf '%s\n' "root: zstd" "root_sha256: $(digest_of "$work/root.archive")" "root_bytes: $(stat -c %s "$work/root.archive")" >>"$work/facts"
elif [ -z "$is_container" ]; then
    echo "root_sha256: $(digest_of "$archive")" >>"$work/facts"
fi

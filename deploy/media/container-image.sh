# Turns a container image into a root archive. medium.sh sources this file, after it has made $work.
# shellcheck disable=SC2154 # Shares variables with medium.sh and target.sh.

# with_reason ADVICE COMMAND…: refuses the image with the last words of a command, if that fails.
with_reason() {
    "${@:2}" 2>"$work/errors" || refuse "$source_name $1: $(tail -n 1 "$work/errors" | sed 's/^time=.* msg=//')${hint:+$'\n'$hint}"
}

# inspect_image REFERENCE ARGUMENT…
inspect_image() {
    with_reason "cannot be read as a container image" skopeo --override-os linux --override-arch "$debian_arch" inspect "${@:2}" "$1"
}

need_root() { [ "$(id -u)" = 0 ] || refuse "the files of $source_name must keep their owners; run this command again with sudo"; }

# pack_root FOLDER: sets $archive to an archive of it. The same files give the same bytes.
pack_root() {
    archive=$work/root.tar.zst
    tar --create --sort=name --numeric-owner --acls --xattrs --xattrs-include='*' --directory "$1" \
        --pax-option='exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime' . | zstd --quiet --force -T0 -o "$archive"
    rm -rf "$1"
}

# flatten_image REFERENCE: sets $archive to the files of an image, and notes its digests in $work/image-facts.
flatten_image() {
    local reference=$1 digest hint="An archive must have exactly one image. For another architecture than $debian_arch, add --arch."
    if [[ $reference = docker://* ]]; then
        hint="A private registry needs \`sudo skopeo login REGISTRY\`, one without TLS an entry in /etc/containers/registries.conf,"
        hint+=" and another architecture than $debian_arch needs --arch."
        # skopeo takes no tag beside a digest.
        reference=$(sed -E 's,:[^:/@]+@,@,' <<<"$reference")
    fi
    need skopeo:skopeo umoci:umoci zstd:zstd
    need_root
    echo "reading $source_name"
    digest=$(inspect_image "$reference" --no-tags --format '{{.Digest}}')
    # A tag can move while the image is read.
    [[ $reference != docker://* ]] || reference=$(sed -E 's,(:[^:/@]+)?(@sha256:.*)?$,,' <<<"$reference")@$digest
    [ -z "$(inspect_image "$reference" --no-tags --format '{{index .Labels "containers.bootc"}}{{index .Labels "ostree.bootable"}}')" ] ||
        refuse "$source_name is an image for bootc, which needs its own installer; build a disk image of it with bootc-image-builder," \
            "and run: muster media add image --disk FILE"
    inspect_image "$reference" --raw --config >"$work/config"
    printf 'image_digest: %s\nimage_id: sha256:%s\n' "$digest" "$(sha256sum <"$work/config" | cut -d ' ' -f 1)" >"$work/image-facts"

    hint=
    # umoci reads no layers with zstd.
    with_reason "cannot be copied" skopeo --override-os linux --override-arch "$debian_arch" --tmpdir "$work" copy --quiet --retry-times 3 \
        --remove-signatures --dest-compress --dest-compress-format gzip --dest-compress-level 1 "$reference" "oci:$work/layout:image"
    echo "flattening $source_name"
    with_reason "cannot be unpacked" umoci raw unpack --image "$work/layout:image" "$work/flat"
    rm -rf "$work/layout" "$work/image.tar"
    pack_root "$work/flat"
}

# flatten_archive TRANSPORT COMPRESSION: the same for the image in $archive.
flatten_archive() {
    # skopeo takes a colon in a path for a tag, and fails on some compressed archives.
    case $2 in
        none) ln -s "$archive" "$work/image.tar" ;;
        *) "$2" --decompress <"$archive" >"$work/image.tar" ;;
    esac
    # The tag says more than the name of the file.
    if [ "$1" = docker-archive ]; then
        tar --extract --to-stdout --wildcards --file "$work/image.tar" '*manifest.json' |
            sed -En 's,.*"RepoTags": *\["([A-Za-z0-9._:/-]+)".*,\1,p' >"$work/image-name"
    fi
    flatten_image "$1:$work/image.tar"
}

# copy_kernels_to_boot: sets $archive to one that has its kernels in /boot too, where GRUB looks for them.
copy_kernels_to_boot() {
    local flat=$work/flat kernel
    need zstd:zstd
    need_root
    echo "copying the kernel of $source_name to /boot"
    mkdir "$flat"
    tar --extract --numeric-owner --preserve-permissions --acls --xattrs --xattrs-include='*' --warning=no-timestamp \
        --force-local --file "$archive" --directory "$flat"
    # A link could lead to a file of this host.
    [ ! -L "$flat/boot" ] || refuse "$source_name has a link in place of the folder /boot; build it with a folder"
    mkdir -p "$flat/boot"
    find "$flat" -xdev -regextype egrep -regex "$flat/(usr/)?lib/modules/[^/]+/vmlinuz" -type f | while read -r kernel; do
        cp --remove-destination --preserve --no-target-directory "$kernel" "$flat/boot/vmlinuz-$(basename "$(dirname "$kernel")")"
    done
    touch --reference "$flat/etc" --no-dereference "$flat/boot" "$flat"
    pack_root "$flat"
}

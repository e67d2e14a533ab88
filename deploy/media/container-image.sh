# Flattens a container image into the folder $root. root-archive.sh sources this file.
# shellcheck disable=SC2034,SC2154 # Shares variables with root-archive.sh and target.sh.

# with_reason ADVICE COMMAND…: refuses the image with the last words of a command, if that fails.
with_reason() {
    "${@:2}" 2>"$work/errors" || refuse "$source_name $1: $(tail -n 1 "$work/errors" | sed 's/^time=.* msg=//')${hint:+$'\n'$hint}"
}

# inspect_image REFERENCE ARGUMENT…
inspect_image() {
    with_reason "cannot be read as a container image" skopeo --override-os linux --override-arch "$debian_arch" inspect "${@:2}" "$1"
}

# flatten_image REFERENCE: unpacks the files of an image, and notes its digests in $work/facts.
flatten_image() {
    local reference=$1 digest hint="An archive must have exactly one image. For another architecture than $debian_arch, add --arch."
    if [[ $reference = docker://* ]]; then
        hint="A private registry needs \`sudo skopeo login REGISTRY\`, one without TLS an entry in /etc/containers/registries.conf,"
        hint+=" and another architecture than $debian_arch needs --arch."
        # skopeo takes no tag beside a digest.
        reference=$(sed -E 's,:[^:/@]+@,@,' <<<"$reference")
    fi
    need skopeo:skopeo umoci:umoci
    echo "reading $source_name"
    digest=$(inspect_image "$reference" --no-tags --format '{{.Digest}}')
    # A tag can move while the image is read.
    [[ $reference != docker://* ]] || reference=$(sed -E 's,(:[^:/@]+)?(@sha256:.*)?$,,' <<<"$reference")@$digest
    [ -z "$(inspect_image "$reference" --no-tags --format '{{index .Labels "containers.bootc"}}{{index .Labels "ostree.bootable"}}')" ] ||
        refuse "$source_name is an image for bootc, which needs its own installer; build a disk image of it with bootc-image-builder," \
            "and run: muster media add image --disk FILE"
    inspect_image "$reference" --raw --config >"$work/config"
    printf 'image_digest: %s\nimage_id: sha256:%s\n' "$digest" "$(sha256sum <"$work/config" | cut -d ' ' -f 1)" >"$work/facts"

    hint=
    # umoci reads no layers with zstd.
    with_reason "cannot be copied" skopeo --override-os linux --override-arch "$debian_arch" --tmpdir "$work" copy --quiet --retry-times 3 \
        --remove-signatures --dest-compress --dest-compress-format gzip --dest-compress-level 1 "$reference" "oci:$work/layout:image"
    echo "flattening $source_name"
    with_reason "cannot be unpacked" umoci raw unpack --image "$work/layout:image" "$root"
    rm -rf "$work/layout" "$work/image.tar"
    is_container=yes
}

# flatten_archive TRANSPORT COMPRESSION: the same for the image in $archive.
flatten_archive() {
    rm -rf "$root"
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

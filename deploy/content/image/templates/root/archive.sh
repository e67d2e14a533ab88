{%- set decompressor = {"gzip": "--gzip", "xz": "--xz", "zstd": "--zstd", "none": ""} -%}
# pieces BYTES: prints the start of the root archive. If a node fails or stalls, the next one goes on at the same byte.
pieces() (
    total=$1 offset=0 failures=0
    set --{% for url in medium.urls %} {{ url | shell }}{% endfor %}
    while [ $offset -lt "$total" ]; do
        [ $failures -lt 60 ] || exit 1
        : >piece
        end=$((offset + 16777216 < total ? offset + 16777216 : total))
        if ! curl -fgsS --connect-timeout 5 --speed-time 20 --range $offset-$((end - 1)) --output piece \
            "$1/root.archive?sha256="{{ medium.facts.root_sha256 | shell }}; then
            set -- "$@" "$1"
            shift
            sleep 1
        fi
        came=$(wc -c <piece)
        offset=$((offset + came)) failures=$((came > 0 ? 0 : failures + 1))
        cat piece || exit 0
    done
)

# Prints the mount point and the size of each volume into which the archive is unpacked.
planned_volumes() {
    {%- for group in storage_plan.groups %}{% if not group.keep %}{% include "image/root/volumes.sh" %}{% endif %}{% endfor %}
}

# The medium knows the size of each folder below /. One that is spread over several volumes is not counted.
check_room() {
    too_small=$(planned_volumes | awk -v sizes={{ medium.facts.sizes | shell }} '
        { size[$1] = $2; split($1, steps, "/"); if (steps[3] != "" && $1 != "/boot/efi") spread["/" steps[2]] = 1 }
        END {
            for (count = split(sizes, pairs, " "); count > 0; count--) {
                split(pairs[count], pair, "=")
                if (!(pair[1] in spread)) needed[pair[1] in size ? pair[1] : "/"] += pair[2]
            }
            # The file system and the initramfs need room too.
            for (mount in needed) if ((least = int(needed[mount] * 1.1) + 32) > size[mount])
                printf "%s has %d MiB, but needs %d MiB. ", mount, size[mount], least
        }')
    [ -z "$too_small" ] || fail "The root archive does not fit into the storage layout: ${too_small}Nothing was erased."
}

{# Newer media have their ACLs as extended attributes, and --acls would remove those of folders. -#}
unpack_archive() {
    mkfifo copy
    sha256sum <copy >sum &
    { pieces {{ medium.facts.root_bytes | int }} || : >unsent; } | tee copy | {
        tar --extract {{ decompressor[medium.facts.root] }} --directory /target --numeric-owner --preserve-permissions \
            {% if not medium.facts.network_by %}--acls {% endif %}--xattrs --xattrs-include='*' --warning=no-timestamp && cat >/dev/null && : >unpacked
    } || true
    wait
    [ ! -e unsent ] || again "no node sent all of the root archive"
    [ -e unpacked ]
    [ "$(cut -d ' ' -f 1 sum)" = {{ medium.facts.root_sha256 | shell }} ] ||
        fail "The root archive is damaged: it does not have the SHA-256 of its medium. Run muster media add image --root again."
}

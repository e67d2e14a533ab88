{%- set decompressor = {"gzip": "--gzip", "xz": "--xz", "zstd": "--zstd", "none": ""} -%}
{% if medium.facts.agent -%}
# fetch_archive [FLAG]: prints the root archive. The status is 3 if that is damaged.
fetch_archive() {
    MUSTER_URLS={{ machine.urls | join(sep=",") | shell }} MUSTER_TOKEN={{ machine.token | shell }} /usr/lib/muster/muster-agent download \
        {{ ("/media/" ~ medium.name ~ "/root.archive?sha256=" ~ medium.facts.root_sha256) | shell }} "$@"
}

can_fetch_archive() { fetch_archive --pin >/dev/null; }
{% else %}{% include "image/root/fetch-by-curl.sh" %}{% endif %}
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
    : >fetched
    { fetch_archive || echo $? >fetched; } | {
        tar --extract {{ decompressor[medium.facts.root] }} --directory /target --numeric-owner --preserve-permissions \
            {% if not medium.facts.network_by %}--acls {% endif %}--xattrs --xattrs-include='*' --warning=no-timestamp && : >unpacked
        # Otherwise an error of tar would look like one of the download.
        cat >/dev/null
    }
    case $(cat fetched) in
        '') [ -e unpacked ] ;;
        3) fail "The root archive is damaged: it does not have the SHA-256 of its medium. Run muster media add image --root again." ;;
        *) again "no node sent all of the root archive" ;;
    esac
}

# download FILE SHA256 URL…: leaves the file only if it has this checksum. Muster's nodes stand in for each other.
download() (
    file=$1
    digest=$2
    shift 2
    is_right() { [ -e "$1" ] && [ "$(sha256sum <"$1")" = "$digest  -" ]; }
    ! is_right "$file" || exit 0
    mkdir -p "$(dirname "$file")"
    for url; do
        if get -o "$file.part" "$url" && is_right "$file.part"; then exec mv "$file.part" "$file"; fi
    done
    rm -f "$file.part"
    fail "$1 cannot be fetched, or does not have the checksum $digest"
)
# `via` is set to `outside` for what does not come from Muster.
via=
get() { $via curl -fsSL --connect-timeout 10 --speed-limit 1000 --speed-time 30 --retry 2 "$@"; }

# from_muster FILE SHA256 ARTIFACT
from_muster() {
    download "$1" "$2"{% for server in nodes %} {{ server.url | shell }}"/artifacts/$3"{% endfor %}
}

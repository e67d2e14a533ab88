{#- For a medium of 0.8.0, whose rescue system has no agent. -#}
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

can_fetch_archive() { pieces 1 >/dev/null; }

fetch_archive() {
    mkfifo copy
    sha256sum <copy >sum &
    { pieces {{ medium.facts.root_bytes | int }} || : >unsent; } | tee copy
    wait
    [ ! -e unsent ] || return 2
    [ "$(cut -d ' ' -f 1 sum)" = {{ medium.facts.root_sha256 | shell }} ] || return 3
}

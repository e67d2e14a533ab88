# muster_report done|failed|"" TEXT: tells the first node that answers. An end is repeated for two minutes, because the
# nodes may be electing a leader. If $muster_failed names a file, only the first failure is told.
muster_report() (
    if [ "$1" = failed ] && [ -n "${muster_failed:-}" ]; then
        [ ! -e "$muster_failed" ] || exit 0
        : >"$muster_failed"
    fi
    unset http_proxy HTTP_PROXY all_proxy ALL_PROXY
    # A note has no token, because a report with the token ends the install.
    header="Content-Type: text/plain"
    [ -z "$1" ] || header="Authorization: Bearer {{ machine.token }}"
    # The wget of some busyboxes crashes on -T.
    if wget --version >/dev/null 2>&1; then wget="wget -t 1 -T 20"; else wget="timeout 20 wget"; fi
    for pause in 0 ${1:+1 2 4 8 15 30 30 30}; do
        sleep "$pause"
        for url in{% for url in machine.urls %} {{ url | shell }}{% endfor %}; do
            url=$url/report${1:+?status=$1}
            if type curl >/dev/null 2>&1; then
                curl -fgsS -m 20 -o /dev/null -H "$header" --data-raw "${2:-}" "$url" && exit 0
            else
                $wget -q -O /dev/null --header "$header" --post-data "${2:-}" "$url" && exit 0
            fi
        done
    done
    echo "muster: no node took the report" >&2
    exit 1
)

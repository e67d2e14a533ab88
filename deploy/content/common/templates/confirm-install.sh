# muster_confirm_install [COMMAND…]: succeeds once a node accepts the token of this attempt. Call it before the first
# write to a disk. It waits five minutes or more for a slow link or an election, and runs COMMAND between its tries.
# It explains a failure only on stderr, because no node would take a report.
# shellcheck disable=SC2120 # COMMAND is optional.
muster_confirm_install() (
    unset http_proxy HTTP_PROXY all_proxy ALL_PROXY
    export LC_ALL=C
    # The wget of some busyboxes crashes on -T, and some installers lack timeout.
    if type curl >/dev/null 2>&1; then get="curl -fgsS -m 20 -o"
    elif wget --version >/dev/null 2>&1; then get="wget -nv -t 1 -T 20 -O"
    elif timeout 20 true 2>/dev/null; then get="timeout 20 wget -q -O"
    else get="wget -q -O"
    fi
    for pause in 0 2 4 9 15 30 60 60 60 60; do
        if [ "$pause" != 0 ]; then
            echo "muster: waiting for a node" >&2
            sleep "$pause"
            "$@" >&2 || :
        fi
        for url in{% for url in machine.urls %} {{ url | shell }}{% endfor %}; do
            # Every machine has this file, whatever its bootenv is by now. The query tells the node that writes may follow.
            # A caller that only waits for the network sets $muster_query to nothing.
            said=$($get /dev/null "$url/t/{{ machine.token }}/meta-data${muster_query-?confirm=install}" 2>&1) && exit 0
            case $said in *"error: 403"* | *"ERROR 403"* | *"403 Forbidden"*)
                echo "muster: this install was cancelled, or its attempt has ended. Nothing was erased." >&2
                exit 1 ;;
            esac
        done
    done
    echo "muster: no node has confirmed this install. Nothing was erased. Check the network, and restart the machine." >&2
    exit 1
)

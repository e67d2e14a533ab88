# muster_secret PATH: prints a file of this machine, which it fetches by HTTPS from any node. It needs curl or GNU wget.
muster_secret() (
    unset https_proxy HTTPS_PROXY all_proxy ALL_PROXY
    ca=/tmp/muster-ca.$$
    trap 'rm -f "$ca"' EXIT
    echo {{ ca | trim | shell }} >"$ca"
    for pause in 0 2 8 20; do
        sleep "$pause"
        for url in{% for url in machine.https_urls %} {{ url | shell }}{% endfor %}; do
            url=$url/t/{{ machine.token }}/$1
            if type curl >/dev/null 2>&1; then
                text=$(curl -fgsS -m 20 --cacert "$ca" "$url") || continue
            else
                text=$(wget -q -t 1 -T 20 -O - --ca-certificate "$ca" "$url") || continue
            fi
            printf %s "$text"
            exit 0
        done
    done
    muster_report failed "no node gave $1 by HTTPS; check that the machine reaches that port from an address that is leased to it or reserved for it, and its clock: $(date)"
    exit 1
)

{#- Everybody can read this script, so it has no token. It gets the private files, and then runs diskless/setup.sh. -#}
# shellcheck shell=dash
echo {{ ca | trim | shell }} >/tmp/ca.pem

# download PATH FILE: fetches a private file from any node. Only root can use a low port, so nodes demand one.
download() {
    for pause in 0 2 8 20 30 60; do
        sleep "$pause"
        for url in{% for url in machine.https_urls %} {{ url | shell }}{% endfor %}; do
            /sbin/curl -gsS --fail-with-body --connect-timeout 5 -m 30 --local-port 600-1023 --cacert /tmp/ca.pem -o "$2" \
                -H "Authorization: Bearer $(argument muster.token)" "$url/$1" && return
            head -n 1 "$2" 2>/dev/null | sed 's/^/MUSTER-REFUSED /'
            rm -f "$2"
        done
    done
    again "no node sent $1 by HTTPS; check that the machine reaches that port from its own address, and its clock: $(date)"
}

download setup.sh /tmp/setup.sh
# shellcheck source=/dev/null
. /tmp/setup.sh

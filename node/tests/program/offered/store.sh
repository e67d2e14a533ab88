#!/usr/bin/env bash
# Keeps what a version stores: a data directory with something of everything, and a backup of it.
#
#   store.sh MUSTER VERSION     as root; writes VERSION/stored.tar.gz beside this script
#
# The node runs in a network namespace of its own, with a client that leases an address.
set -euo pipefail
[ -n "${INSIDE:-}" ] || INSIDE=yes exec unshare --net "$0" "$@"
muster=$(realpath "$1") version=$2
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT

ip link set lo up
ip link add srv type veth peer name cli address 52:54:00:00:00:99
ip addr add 10.88.0.1/24 dev srv
ip link set srv up
ip link set cli up

serve() {
    "$muster" serve --data-dir "$work/data" --node-name n1 --advertise 10.88.0.1 --dhcp-interfaces srv "$@" \
        >>"$work/log" 2>&1 &
    until "$muster" --data-dir "$work/data" cluster status >/dev/null 2>&1; do sleep 0.2; done
}
call() { "$muster" --data-dir "$work/data" "$@" >/dev/null; }
since() { printf '%s\n' "$1" "$version" | sort -CV; }
# Version 0.1.0 has no labels.
site() { if since 0.2.0; then cat; else sed '/^labels:/d; s/, labels: {a: b}//'; fi | call apply -f -; }

serve --found
printf octets >"$work/file"
call artifacts upload "$work/file" --path lab/vmlinuz
call artifacts upload "$work/file" --path lab/initrd.img
site <site.yaml
site <<'SITE'
{kind: subnet, name: leases, cidr: 10.88.0.0/24, pools: [10.88.0.50-10.88.0.60], lease_secs: 3000000000}
---
{kind: template, name: secret, contents: "{{ params.password }}"}
---
{kind: machine, name: m3, macs: ["52:54:00:00:00:99"], labels: {a: b}}
---
{kind: machine, name: m4, macs: ["52:54:00:00:00:98"]}
SITE
call users create -f - <<'USER'
{name: bob, password: correct horse battery}
USER
call users token bob
dhclient -4 -cf /dev/null -sf /bin/true -lf "$work/leases" -pf "$work/pid" cli
call machines install m3 --bootenv debian
call machines lock m4 --reason "holds the database"
call machines install m2 --bootenv debian
call machines cancel m2
kill "$(cat "$work/pid")"
if since 0.3.0; then
    # A small limit makes the node seal a file of the journal. Nothing in it may get too old for the test.
    call settings patch cluster --patch '{journal: {audit_entries: 80, audit_days: 36500, lease_days: 36500}}'
    timeout 30 sh -c "until grep -rqP '^\\x1f' '$work/data/artifacts'; do sleep 0.2; done"
    call settings patch cluster --patch '{journal: {audit_entries: 1000000}, site_names: [muster.site.test],
        balancers: [10.88.0.9], browser_origins: ["https://portal.site.test"]}'
    # Nothing can listen on port 0.
    call apply --set site -f - <<'SITE'
{kind: role, name: racks, rules: [{verbs: [read, write], kinds: [machines], selector: {a: b}, fields: ["labels.*"]}]}
---
{kind: provider, name: company, issuer: "https://127.0.0.1:0", client_id: muster, groups: {ops: [operator]}}
---
{kind: profile, name: past, description: first}
SITE
    call webhooks create -f - <<<'{name: chat, url: "https://hooks.invalid/", events: [install.failed], secret: correct horse battery staple}'
    call profiles patch past --patch '{description: second}'
    call params create -f - <<<'{name: pin, secure: true}'
    call params delete pin
    call users patch bob --patch '{roles: [viewer]}'
    call users add deploy --roles racks --robot
    # No token lives longer. When it has expired, take it out of stored.json.
    call tokens create deploy --name ci --roles racks --ttl 3650d
    openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 36500 -subj /CN=site \
        -addext subjectAltName=DNS:muster.site.test -addext basicConstraints=CA:FALSE \
        -keyout "$work/site.key" -out "$work/site.pem" 2>/dev/null
    call certificates set site --chain "$work/site.pem" --key "$work/site.key"
    mkdir "$work/tree" "$work/own"
    cp "$work/file" "$work/tree/kernel"
    call media import "$work/tree" --name own --as memtest --kernel kernel
    echo '{name: own, version: 1.0.0}' >"$work/own/content.yaml"
    echo '{kind: param, name: own-color, default: blue}' >"$work/own/params.yaml"
    call content install -f "$work/own"
fi
printf 'correct horse\n' >"$work/passphrase"
call backup "$work/backup" --passphrase-file "$work/passphrase"
kill %1
wait %1 || true
rm -f "$work/data/muster.sock"
tar -C "$work" --sort=name -czf "$PWD/$version/stored.tar.gz" data backup
ls -l "$version/stored.tar.gz"

#!/usr/bin/env bash
# Compares two binaries: GET of one machine by token, over 8 connections. Each runs a node on loopback, and wrk
# measures them in turns. If the second one has roles, it is also measured with a user who may read one rack only.
#
#   bench-reads.sh BEFORE AFTER     ROUNDS is the number of rounds, of 2 seconds for each
set -euo pipefail

before=${1:?usage: $0 BEFORE AFTER} after=${2:?usage: $0 BEFORE AFTER}
"$(dirname "${BASH_SOURCE[0]}")/../../deploy/build/setup.sh" bench
work=$(mktemp -d)
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT

# Runs a command of a binary against the node with an API port.
call() { "$1" --data-dir "$work/$2" "${@:3}"; }

start() {
    "$1" serve --found --data-dir "$work/$2" --advertise 127.0.0.1 --dhcp-interfaces none --api-port "$2" \
        --peer-port $(($2 + 1)) --boot-port $(($2 + 2)) --tftp-port $(($2 + 3)) >"$work/$2.log" 2>&1 &
    for _ in {1..100}; do
        call "$@" cluster status >/dev/null 2>&1 && break
        sleep 0.1
    done
    call "$@" apply -f - <<<'{kind: machine, name: m1, macs: ["52:54:00:00:00:50"], labels: {rack: r1}}' >/dev/null
}

rate() {
    wrk -t1 -c8 -d2s -H "Authorization: Bearer $2" "https://127.0.0.1:$1/api/v1/machines/m1" |
        awk '/Non-2xx/ { print > "/dev/stderr"; exit 1 } /^Requests.sec/ { print $2 }'
}

start "$before" 18110
start "$after" 18120
users=(admin)
call "$after" 18120 apply -f - >/dev/null <<'END' && users+=(rack)
- {kind: role, name: rack, rules: [{verbs: [read], kinds: [machines], selector: {rack: r1}}]}
- {kind: user, name: rack, roles: [rack]}
END
old=$(call "$before" 18110 users token admin)
for user in "${users[@]}"; do
    new=$(call "$after" 18120 users token "$user")
    for _ in $(seq "${ROUNDS:-15}"); do
        rate 18110 "$old"
        rate 18120 "$new"
    done | paste - - | awk '{ print $1 / $2, $1, $2 }' | sort -n | awk -v user="$user" '
        { cost[NR] = $1; rates[NR] = int($2) " and " int($3) }
        END { m = int((NR + 1) / 2); printf "%s: costs %.2f times (%.2f to %.2f); %s a second\n", user, cost[m], cost[1], cost[NR], rates[m] }'
done

#!/usr/bin/env bash
# Keeps the directories that 0.8.0 leaves when it has run on the data of older versions. They test the migration.
#
#   store-older.sh MUSTER     as root, with the binary of 0.8.0; writes 0.8.0/older.tar.gz beside this script
#
# behind     schema 2, one member. After a power cut, only its log has the profiles `first` and `second`.
# refused    the same, and then the reservation of a router's address, which later rules refuse, and the profile `third`.
# n1 to n3   schema 8, never finalized. They were killed in turn: n3 has the profile `all`, n2 also `two`, n1 also `last`.
# finalized  the data of 0.7.0 at schema 9. Its log begins with entries of schema 8.
set -euo pipefail
[ -n "${INSIDE:-}" ] || INSIDE=yes exec unshare --net "$0" "$@"
muster=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
ip link set lo up
declare -A pids

call() { "$muster" --data-dir "$work/$1" "${@:2}" >/dev/null; }
profile() { call "$1" profiles create -f - <<<"name: $2"; }
# copy VERSION DIR
copy() {
    mkdir "$work/$2"
    tar -xzf "$1/stored.tar.gz" -C "$work/$2" --strip-components 1 data
}
# serve DIR NUMBER [FLAGS]
serve() {
    "$muster" serve --data-dir "$work/$1" --node-name "n$2" --advertise 127.0.0.1 --dhcp-interfaces none --dns-port "${2}053" \
        --tftp-port "${2}069" --boot-port "${2}091" --api-port "${2}092" --peer-port "${2}093" "${@:3}" >>"$work/log" 2>&1 &
    pids[$1]=$!
    until call "$1" cluster status 2>/dev/null; do sleep 0.2; done
}
# end DIR SIGNAL
end() {
    kill "-$2" "${pids[$1]}"
    wait "${pids[$1]}" 2>/dev/null || true
}
# cut_power DIR: the rows are not synced, so they can be as old as these.
cut_power() {
    end "$1" KILL
    rm -r "${work:?}/$1/state"
    cp -a "$work/old-rows" "$work/$1/state"
}

copy 0.2.0 behind
serve behind 1
call behind settings patch cluster --patch '{finalize_after_secs: 0}'
end behind KILL
cp -a "$work/behind/state" "$work/old-rows"
serve behind 1
profile behind first
profile behind second
cut_power behind
cp -a "$work/behind" "$work/refused"
serve refused 1
call refused reservations create -f - <<<'{address: 10.77.0.1, mac: "52:54:00:00:00:83"}'
profile refused third
cut_power refused

copy 0.7.0 n1
serve n1 1
call n1 settings patch cluster --patch '{finalize_after_secs: 0}'
for number in 2 3; do
    "$muster" --data-dir "$work/n1" cluster join-token >"$work/token"
    serve "n$number" "$number" --join 127.0.0.1:1093 --join-token-file "$work/token"
    call n1 nodes wait "n$number" --for role=voter --timeout 60s
done
profile n1 all
call n3 profiles wait all --for exists
end n3 KILL
profile n1 two
call n2 profiles wait two --for exists
kill -STOP "${pids[n2]}"
# No quorum acknowledges this write.
! profile n1 last 2>/dev/null
end n2 KILL
end n1 KILL

copy 0.7.0 finalized
serve finalized 1
call finalized nodes wait n1 --for version=0.8.0
call finalized cluster finalize
end finalized TERM

# The text logs of RocksDB have paths of this host.
rm -f "$work"/*/muster.sock "$work"/*/*/LOG*
tar -C "$work" --sort=name -czf "$PWD/0.8.0/older.tar.gz" behind refused n1 n2 n3 finalized
ls -l 0.8.0/older.tar.gz

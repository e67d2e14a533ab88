#!/bin/sh
{#- How each task begins. No shared template may name a secret, because every script that includes it would get that. #}
set -eu
# containerd and runc are here if they come from artifacts.
runtime_folder=/opt/kubernetes/runtime
export LC_ALL=C PATH=$runtime_folder:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
cd "$MUSTER_STEP"

# The machine for which the task runs.
{%- if machine.labels.kubernetes | default(value="") == "" %}
{{ throw(message="it belongs to no cluster; run `muster machines label " ~ machine.name ~ " kubernetes=NAME`") }}
{%- endif %}
name={{ machine.name | shell }}
uuid={{ machine.uuid | shell }}
node='{% include "common/hostname" %}'
cluster={{ machine.labels.kubernetes | shell }}
role={{ "control-plane" if machine.labels["kubernetes-role"] | default(value="") == "control-plane" else "worker" }}

# What a machine knows of itself: `cluster` and `role` from the start of its join, and `member` from the end.
state=/var/lib/muster-kubernetes

# kubeadm would pass a proxy on to all servers, so only `outside COMMAND…` uses it.
proxy=${https_proxy:-${http_proxy:-}}
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
outside() { http_proxy=$proxy https_proxy=$proxy "$@"; }

say() { printf '%s\n' "$*" | tee message >&2; }
fail() {
    say "$@"
    exit 1
}
finish() {
    say "$@"
    exit 0
}
output() { printf %s "$2" >"outputs/$1"; }
noted() { cat "$state/$1" 2>/dev/null || true; }
note() { echo "$2" >"$state/$1" && sync "$state/$1" "$state"; }
# joined_with NODE|MACHINE|ADDRESS
joined_with() { sed -n "s/^$1=//p" "$state/environment"; }
list() { paste -s -d ' ' "$1"; }

# A check collects all faults before it fails, so that they can be fixed in one go.
fault() { printf '%s.\n' "$1" >>faults; }
stop_at_faults() {
    [ -s faults ] || return 0
    cat faults >&2
    list faults >message
    exit 1
}

# update_file FILE: writes standard input into the file, and is false if the file had that text already.
update_file() {
    cat >file.new
    ! cmp -s file.new "$1" || return 1
    install -D -m 644 file.new "$1" || fail "$1 cannot be written"
}

# poll SECONDS WHAT COMMAND…: repeats the command until it succeeds, and prints what it has printed then.
poll() (
    seconds=$1
    what=$2
    shift 2
    deadline=$(($(date +%s) + seconds))
    until "$@" >poll.out 2>poll.err; do
        if [ "$(date +%s)" -ge "$deadline" ]; then
            cat poll.out poll.err >&2
            fail "waited $seconds s for $what. $(tail -n 1 poll.err)"
        fi
        sleep 1
    done
    cat poll.out
)

# Whether the machine that runs the script is in the cluster: yes, no, or foreign if it is in another.
membership() {
    if [ "$(noted cluster)" = "$cluster" ]; then
        if [ -e "$state/member" ] && [ -e /etc/kubernetes/kubelet.conf ]; then echo yes; else echo no; fi
    elif [ -e "$state/cluster" ] || [ -e /etc/kubernetes/kubelet.conf ] || [ -e /var/lib/etcd/member ] ||
        [ -e /var/lib/rancher ]; then
        echo foreign
    else
        echo no
    fi
}

is_own_api_ready() { curl -fsSk --max-time 5 -o /dev/null https://127.0.0.1:6443/readyz; }
await_own_api() { poll 300 "the API server of this machine" is_own_api_ready; }

stays_ready() { for _ in $(seq 15); do is_own_api_ready && sleep 1 || return; done; }
await_steady_api() { poll 600 "the API server of this machine to stay ready" stays_ready; }

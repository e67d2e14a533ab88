{% include "kubernetes/start.sh" %}
{% include "kubernetes/network.sh" %}
founded={{ params["kubernetes-founded"] | default(value="") | shell }}
claimed_by={{ params["kubernetes-founder"] | default(value="") | shell }}
may_found={{ params["kubernetes-may-found"] | default(value=false) | shell }}
profile="--profile kubernetes-$cluster"
touch faults control-planes members serving silent nodes networks
fault() { printf '%s.\n' "$1" >>faults; }
list() { paste -s -d ' ' "$1"; }

number() { echo "$1" | awk -F . '{ printf "%.0f", (($1 * 256 + $2) * 256 + $3) * 256 + $4 }'; }
is_in() { [ $(($(number "$1") >> (32 - ${2#*/}))) = $(($(number "${2%/*}") >> (32 - ${2#*/}))) ]; }

# pool FIRST-LAST
pool() {
    [ -n "$shared" ] || return 0
    if [ "$(number "${1%-*}")" -le "$(number "$shared")" ] && [ "$(number "$shared")" -le "$(number "${1#*-}")" ]; then
        fault "Muster could lease the shared address $shared: choose another, or take it out of the pool $1"
    fi
}

# machine NAME UUID ROLE RECORD ANSWER: the record is Muster's, and the answer is its own in this job.
machine() {
    [ "$3" != control-plane ] || echo "$2 $1" >>control-planes
    [ -n "$5" ] || echo "$1" >>silent
    [ -z "$4" ] || [ "$4" = "$cluster" ] || [ -z "$5" ] || fault "$1 has not left the cluster $4"
    [ "$5" = yes ] || [ "$4" = "$cluster" ] || return 0
    echo "$1" >>members
    [ "$3" != control-plane ] || [ "$5" = no ] || echo "$1" >>serving
}

# host NAME NODE ADDRESS NETWORK FAULTS
host() {
    [ -z "$5" ] || fault "$1: ${5%; }"
    ! grep -qxF "$2" nodes || fault "$1: another machine would be the Node $2 too"
    echo "$2" >>nodes
    [ -n "$3" ] || return 0
    grep -qxF "$4" networks || echo "$4" >>networks
    [ "$3" != "$shared" ] || fault "$1: the shared address is its own"
    ! is_in "$3" "$pods" || fault "$1: its address is in kubernetes-pods, $pods"
    ! is_in "$3" "$services" || fault "$1: its address is in kubernetes-services, $services"
}

# A record of the founder alone is what a failed attempt leaves. Only that machine may try again.
choose_founder() {
    founder=$(awk -v uuid="$claimed_by" 'uuid == "" || $1 == uuid { print $2; exit }' control-planes)
    [ ! -s silent ] || fault "To found $cluster, all machines with its label must answer, and these have not: $(list silent)"
    [ $(($(wc -l <control-planes) % 2)) = 1 ] ||
        fault "Give one, three or five machines the label kubernetes-role=control-plane"
    if [ -n "$claimed_by" ] && [ -z "$founder" ]; then
        fault "The machine $claimed_by has begun to found $cluster. If it is gone for good, run muster params unset kubernetes-founder $profile"
    fi
    if [ -s members ] && ! { [ -n "$claimed_by" ] && [ "$(list members)/$(list serving)" = "$founder/$founder" ]; }; then
        fault "Muster has no record of $cluster, but these are its members: $(list members). Restore the profile kubernetes-$cluster"
    fi
}

{% for it in address_pools -%}
pool {{ it | shell }}
{% endfor -%}
{% for it in machines -%}
{% if it.labels.kubernetes | default(value="") != machine.labels.kubernetes -%}
fault {{ it.name | shell }}" is not of $cluster; give each cluster a job of its own"
{% endif -%}
{% endfor -%}
{% for it in groups.cluster -%}
machine {{ it.name | shell }} {{ it.uuid | shell }} {{ it.labels["kubernetes-role"] | default(value="") | shell }} \
    {{ it.params["kubernetes-member"] | default(value="") | shell }} {{ it.outputs.member | default(value="") | shell }}
{% if it.outputs.node is defined -%}
host {{ it.name | shell }} {{ it.outputs.node | shell }} {{ it.outputs.address | default(value="") | shell }} \
    {{ it.outputs.network | default(value="") | shell }} {{ it.outputs.faults | default(value="") | shell }}
{% endif -%}
{% endfor %}
if [ "$pod_network" = bridge ] && [ "$(wc -l <networks)" -gt 1 ]; then
    fault "The pod network bridge needs all machines in one network, but they are in $(list networks)"
fi

founder=
if [ -n "$founded" ]; then
    [ "$founded" = "$settings" ] || fault "$cluster was founded with $founded, which cannot change to $settings"
    [ -s serving ] || fault "$cluster was founded, but none of its control planes is left. It is not founded again"
elif [ "$may_found" = true ]; then
    choose_founder
else
    fault "There is no cluster $cluster; run kubernetes-create"
fi
if [ -s faults ]; then
    cat faults
    list faults >message
    exit 1
fi
output founder "$founder"
say "all hosts are fit${founder:+; $founder founds $cluster}"

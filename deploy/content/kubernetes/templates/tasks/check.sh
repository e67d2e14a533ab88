{% include "kubernetes/start.sh" %}
{% include "kubernetes/one-cluster.sh" %}
{% include "kubernetes/network.sh" %}
founded={{ params["kubernetes-founded"] | default(value="") | shell }}
claimed_by={{ params["kubernetes-founder"] | default(value="") | shell }}
may_found={{ params["kubernetes-may-found"] | default(value=false) | shell }}
may_restore={{ params["kubernetes-may-restore"] | default(value=false) | shell }}
profile="--profile kubernetes-$cluster"
touch control-planes members serving silent nodes

# machine NAME UUID ROLE RECORD ANSWER: the record is Muster's, and the answer is its own in this job.
machine() {
    [ "$3" != control-plane ] || echo "$2 $1" >>control-planes
    [ -n "$5" ] || echo "$1" >>silent
    [ -z "$4" ] || [ "$4" = "$cluster" ] || [ -z "$5" ] || fault "$1 has not left the cluster $4"
    [ "$5" = yes ] || [ "$4" = "$cluster" ] || return 0
    echo "$1" >>members
    [ "$3" != control-plane ] || [ "$5" = no ] || echo "$1" >>serving
}

# host NAME NODE ADDRESS
host() {
    ! cut -d ' ' -f 2 nodes | grep -qxF "$2" || fault "$1: another machine would be the Node $2 too"
    echo "$1 $2 $3" >>nodes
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

choose_restorer() {
    founder=$(awk '{ print $2; exit }' control-planes)
    [ -n "$founder" ] || fault "Give at least one machine the label kubernetes-role=control-plane"
    while read -r _ host; do
        if grep -qxF "$host" silent; then
            fault "The control plane $host is not in the job; add it, or remove its labels and erase its disk before it boots again"
        elif grep -qxF "$host" serving; then
            fault "The old control plane $host still answers; if the cluster is beyond repair, switch $host off and remove its labels"
        fi
    done <control-planes
}

{#- When the job is requested, a param that one of its steps will set has this value. #}
{% set later = "<output>" -%}
{% set cluster = machine.labels.kubernetes -%}
{% set founded = params["kubernetes-founded"] | default(value="") | replace(from=later, to="") -%}
{% set is_replacing = params["kubernetes-is-replacing"] | default(value=false) -%}
{% set of_addresses %}{% include "kubernetes/address-faults" %}{% endset -%}
{#- This script runs only after the installs, but it is rendered when the job is requested. A restore installs nothing. -#}
{% if is_replacing or (params["kubernetes-bootenv"] and not params["kubernetes-may-restore"] | default(value=false)) -%}
{% set of_records %}{% include "kubernetes/record-faults" %}{% endset -%}
{% set faults = [line for line in (of_addresses ~ of_records) | split(pat="\n") if line] -%}
{% include "kubernetes/refuse.sh" -%}
{% endif -%}
{% for fault in [line for line in of_addresses | split(pat="\n") if line] -%}
fault {{ fault | shell }}
{% endfor -%}
{% for host in machines -%}
{% if host.labels.kubernetes | default(value="") != machine.labels.kubernetes -%}
fault {{ host.name | shell }}" is not of $cluster; give each cluster a job of its own"
{% endif -%}
{% endfor -%}
{% for host in groups.cluster -%}
machine {{ host.name | shell }} {{ host.uuid | shell }} {{ host.labels["kubernetes-role"] | default(value="") | shell }} \
    {{ host.params["kubernetes-member"] | default(value="") | shell }} {{ host.outputs.member | default(value="") | shell }}
{% if host.outputs.node is defined -%}
host {{ host.name | shell }} {{ host.outputs.node | shell }} {{ host.outputs.address | default(value="") | shell }}
{% endif -%}
{% endfor %}
founder=
if [ "$may_restore" = true ]; then
    choose_restorer
elif [ -n "$founded" ]; then
    [ -s serving ] || fault "$cluster was founded, but none of its control planes is left. It is not founded again; run kubernetes-restore"
elif [ "$may_found" = true ]; then
    choose_founder
else
    fault "There is no cluster $cluster; run kubernetes-create"
fi
stop_at_faults
[ -z "$founder" ] || output peer "$(awk -v founder="$founder" '$1 == founder { print $3 }' nodes)"
output founder "$founder"
say "all hosts are fit${founder:+; $founder is the first control plane}"

{#- A step with `one` serves only one cluster. So the machines of the other clusters follow one at a time, with a task
    that sets `followers`, and the first of each cluster serves it. A job may do this several times, each with a round
    of its own. The script sets `purpose`, and ends with `conclude MESSAGE`.

    Muster warns of a condition whose output no script names, so here they are: backup_cluster, backup_machine,
    report_cluster, report_machine, verify_cluster and verify_machine. #}
{%- if followers is not defined %}
conclude() {
    output {{ purpose }}_cluster "$cluster"
    output {{ purpose }}_machine "$name"
    output {{ purpose }}_round "$(cat /proc/sys/kernel/random/uuid)"
    output {{ purpose }}_message "$*"
    say "$@"
}
{%- elif outputs | get(key=purpose ~ "_machine", default="") == machine.name %}
# A job shows the last message of each machine, so this one repeats its result. In a later round it serves again.
result={{ outputs | get(key=purpose ~ "_message", default="see the step before") | shell }}
output {{ purpose }}_message ''
[ -z "$result" ] || finish "$result"
conclude() { say "$@"; }
{%- else %}
round={{ outputs | get(key=purpose ~ "_round", default="none") | shell }}
{%- for host in followers %}
{%- if host.outputs.served_round is defined and host.labels.kubernetes | default(value="") == machine.labels.kubernetes %}
[ "$round" != {{ host.outputs.served_round | shell }} ] || finish "for $cluster, see "{{ host.name | shell }}
{%- endif %}
{%- endfor %}
conclude() {
    output served_round "$round"
    say "$@"
}
{%- endif %}

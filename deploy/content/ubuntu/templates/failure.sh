{#- Reports why Subiquity has failed. Its own log names only the step. The most telling lines come first, because a node
    may shorten a report. -#}
. /run/muster/report.sh
{% include "common/redact.sh" -%}
logs=/var/log/installer
# Prints the output of the commands that Subiquity has run.
journal() { journalctl -b --no-pager | sed -n 's/.* subiquity_log\.[0-9]*\[[0-9]*\]: //p'; }
# curtin prints the error of a step just before it says that the install has failed.
curtin_error() {
    grep -a -m 1 -B 30 '^curtin: Installation failed' $logs/curtin-install.log |
        grep -Eav "^ *\$|^ +File \"|^(start|finish|Reason): |^Traceback|^Std(out|err): ''|Unexpected error while running" | tail -n 4
}
causes() {
    { cat $logs/subiquity-server-debug.log $logs/curtin-install.log; journal; } | grep -a '^E: \|^W: Failed to fetch' | uniq | tail -n 3
    curtin_error | grep -a . || journal | grep -a '^[A-Za-z_.]*Error: \|^Stderr: ' | tail -n 2
    grep -a '^[-0-9]* [0-9:,]* ERROR .* FAIL: ' $logs/subiquity-server-debug.log | head -n 3
}
muster_report failed "the installer has failed:
{%- if mirror %}
mirror: "{{ mirror | shell }}"
{%- endif %}
$(causes 2>/dev/null{% if params["install-passphrase"] %} | grep -avFf /run/muster/passphrase{% endif %} | muster_redact)"

{#- Reports why Anaconda has failed. The most telling lines come first, because a node may shorten a report. -#}
{% include "common/redact.sh" -%}
# Prints the messages of the fatal exception and its causes, without their stack frames.
exceptions() {
    sed -n '/ CRT /,/ \(DBG\|INF\|WRN\|ERR\) /p' /tmp/anaconda.log | sed 's/^ *\(- \|Problem\)/\1/' |
        grep -av '^$\|^ \| \(DBG\|INF\|WRN\|ERR\) \|Traceback (most\|^During handling\|^The above exception'
}
causes() {
    grep -a 'ValidationReport(' /tmp/anaconda.log | grep -v 'error_messages=\[\]' | tail -n 1 | sed 's/.*error_messages=//'
{%- if params["install-passphrase"] or params["proxy-credentials"] or (registers and params.registration) %}
    # An error can quote a secret in any escaping, so only its type and known messages are reported.
    exceptions | grep -Eo '^[A-Za-z_.]+(Error|Exception):' | tail -n 1
    exceptions | grep -Eo -e '((missing|broken) (packages|groups)|No match for argument|nothing provides|Failed to download).*' \
        -e '^(Installation (Source|Destination)|Software Selection|Connect to Red Hat)$' | tail -n 4
{%- else %}
    exceptions | tail -n 5
    for log in storage packaging; do grep -a ' ERR \|ERROR' "/tmp/$log.log" | tail -n 2; done
{%- endif %}
    grep -Eaho '(Status code: |Curl error ).*(/repodata/|\.rpm).*' /tmp/packaging.log /tmp/dnf.librepo.log | tail -n 1
}
muster_report failed "the installer has failed; its console has the logs
$({ sed -n 's/^url --url=/mirror: /p' /tmp/muster/sources.ks; causes; } 2>/dev/null | muster_redact)"

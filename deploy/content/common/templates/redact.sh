# muster_redact: filters log lines for a report, which travels by HTTP. It drops the lines with the token or a password
# hash, and the credentials and queries of URLs. It shortens lines last, so that no part of a secret slips through.
muster_redact() {
    grep -av -e /t/ -e '{{ machine.token }}' -e '[$][0-9a-z]\{1,4\}[$]' |
        sed 's|://[^/ ]*@|://|g; s|\(://[^ ?]*\)?[^ ]*|\1|g' | cut -c 1-400
}

{%- set certificates %}{% include "common/certificates" %}{% endset -%}
# muster_write_certificates FOLDER: writes the site's CA certificates as muster-NUMBER.crt.
muster_write_certificates() {
    mkdir -p "$1" || return
    {%- for text in certificates | from_yaml %}
    {% include "common/print" %} >"$1/muster-{{ loop.index }}.crt" || return
    {%- endfor %}
}
# muster_trust_certificates ROOT [COMMAND…]: adds them to the trust store of the system at ROOT, which COMMAND enters.
muster_trust_certificates() (
    root=$1
    shift
    if [ -d "$root/etc/pki/ca-trust" ]; then
        muster_write_certificates "$root/etc/pki/ca-trust/source/anchors" && "$@" update-ca-trust extract
    else
        muster_write_certificates "$root/usr/local/share/ca-certificates" && "$@" update-ca-certificates
    fi
)

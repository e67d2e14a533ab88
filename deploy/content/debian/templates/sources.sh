{#- The site's CA certificates, its repositories, and the password and the exemptions of its proxy. -#}
{%- set repositories %}{% include "common/repositories" %}{% endset -%}
{%- set repositories = repositories | from_yaml | get(key="apt") -%}
{%- set exempt_hosts %}{% include "common/apt-exempt-hosts" %}{% endset -%}
{%- set has_login = params["http-proxy"] and params["proxy-credentials"] or false -%}
{% if params["ca-certificates"] %}{% include "common/certificates.sh" %}{% endif -%}
{% if repositories %}{% include "common/apt-repositories.sh" %}{% include "common/apt-repository-checks.sh" %}{% endif -%}
{% if has_login %}{% include "common/proxy.sh" %}{% endif -%}
# The installer downloads with wget. The password is not an answer, because those are saved with the logs.
configure_wget() {
    {%- if params["ca-certificates"] %}
    # With an HTTPS mirror, the installer copies the certificates in this folder to the base system.
    must muster_write_certificates /etc/ssl/certs
    cat /etc/ssl/certs/muster-*.crt >$files/ca.pem
    echo "ca_certificate = $files/ca.pem" >>/etc/wgetrc
    {%- endif %}
    {%- if exempt_hosts %}
    echo no_proxy = {{ exempt_hosts | shell }} >>/etc/wgetrc
    {%- endif %}
    {%- if has_login %}
    muster_secret proxy-credentials >$files/proxy-credentials || stop "No node gave the proxy's password by HTTPS. Nothing was erased."
    . $files/proxy-credentials
    printf 'proxy_user = %s\nproxy_password = %s\n' "$proxy_user" "$proxy_password" >>/etc/wgetrc
    {%- endif %}
    return 0
}

# This runs before the first use of apt in the new system.
stage_proxy() {
    {%- if exempt_hosts %}
    {%- set exemptions %}{% include "common/apt-exemptions" %}{% endset %}
    write /etc/apt/apt.conf.d/90proxy {{ exemptions | trim | shell }}
    {%- endif %}
    {%- if has_login %}
    . $files/proxy-credentials
    must muster_apt_login /target
    {%- endif %}
    return 0
}

add_repositories() {
    {%- if params["ca-certificates"] or repositories %}
    must unasked apt-get -q -y install ca-certificates
    {%- endif %}
    {%- if params["ca-certificates"] %}
    must muster_trust_certificates /target unasked
    {%- endif %}
    {%- if repositories %}
    must muster_apt_repositories /target
    must unasked apt-get -q update
    {%- endif %}
    return 0
}

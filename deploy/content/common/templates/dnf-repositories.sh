{%- set repositories %}{% include "common/repositories" %}{% endset -%}
# muster_dnf_repositories ROOT: adds the site's repositories to the system at ROOT.
muster_dnf_repositories() {
    mkdir -p "$1/etc/pki/rpm-gpg" "$1/etc/yum.repos.d" || return
    {%- for repository in repositories | from_yaml | get(key="dnf") %}
    {%- set text = repository.key | trim %}
    {% include "common/print" %} >"$1/etc/pki/rpm-gpg/muster-{{ repository.name }}.asc" || return
    {%- set text %}{% include "common/dnf-repository" %}{% endset %}
    {% include "common/print" %} >"$1/etc/yum.repos.d/muster-{{ repository.name }}.repo" || return
    {%- endfor %}
}

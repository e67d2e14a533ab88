{%- set repositories %}{% include "common/repositories" %}{% endset -%}
# muster_apt_repositories ROOT: adds the site's repositories to the system at ROOT. Each key counts only for its own.
muster_apt_repositories() {
    mkdir -p "$1/etc/apt/keyrings" "$1/etc/apt/sources.list.d" || return
    {%- for repository in repositories | from_yaml | get(key="apt") %}
    {%- set key_file = "/etc/apt/keyrings/muster-" ~ repository.name ~ ".asc" %}
    {%- set text = repository.key | trim %}
    {% include "common/print" %} >"$1{{ key_file }}" || return
    {%- set text %}deb [signed-by={{ key_file }}] {% include "common/apt-source" %}{% endset %}
    {% include "common/print" %} >"$1/etc/apt/sources.list.d/muster-{{ repository.name }}.list" || return
    {%- endfor %}
}

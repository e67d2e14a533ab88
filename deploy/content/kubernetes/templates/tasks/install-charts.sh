{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/download.sh" %}
export HOME="$MUSTER_STEP"
printf '%s\n' {{ params["kubernetes-passwords"] | default(value="") | shell }} | sed '/^$/d' >passwords
# Helm may print values, so each password must be masked by itself.
[ ! -s passwords ] || cut -d = -f 2- passwords >secrets/passwords
sed 's/[\\&|]/\\&/g; s/^\([^=]*\)=\(.*\)/s|@password:\1@|\2|g/' passwords >passwords.sed

# values FILE TEXT
values() {
    printf '%s\n' "$2" | sed -f passwords.sed >"$1"
    ! grep -q @password: "$1" || fail "the name of a password may have only letters, digits, - and _"
}
# release NAME FLAG…
release() {
    /opt/kubernetes/helm upgrade --install --create-namespace --reset-values "$@" chart.tgz ||
        fail "the release $1 has failed; the log says why"
}

{% if params["kubernetes-charts"] -%}
{% set path = params["kubernetes-artifacts"] ~ "/helm" -%}
{% set helm = artifact(path=path) -%}
from_muster /opt/kubernetes/helm {{ helm.sha256 | shell }} {{ path | shell }}
chmod 755 /opt/kubernetes/helm
{% endif -%}
{% for it in params["kubernetes-charts"] %}
{% set chart = artifact(path=it.chart) -%}
from_muster chart.tgz {{ chart.sha256 | shell }} {{ it.chart | shell }}
set -- --namespace {{ it.namespace | default(value="default") | shell }} --timeout {{ it.timeout_secs | default(value=600) }}s
{%- if it.wait | default(value=true) %} --wait{% endif %}
{% for template in it.values | default(value=[]) -%}
values values-{{ loop.index }}.yaml {{ render(template=template) | shell }}
set -- "$@" --values values-{{ loop.index }}.yaml
{% endfor -%}
release {{ it.name | shell }} "$@"
{% endfor -%}
say "releases: {{ params["kubernetes-charts"] | length }}"

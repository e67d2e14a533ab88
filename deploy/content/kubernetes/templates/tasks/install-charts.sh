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
    ! grep -q @password: "$1" ||
        fail "a password is missing; give it a name of letters, digits, - and _, and run the workflow again"
}
# release NAME NAMESPACE FLAG…
release() {
    release=$1
    namespace=$2
    shift 2
    # A Helm that was killed leaves a pending revision, which would block all upgrades.
    kube delete secrets --namespace "$namespace" --ignore-not-found \
        --selector "owner=helm,name=$release,status in (pending-install,pending-upgrade,pending-rollback)"
    /opt/kubernetes/helm upgrade --install --create-namespace --reset-values --namespace "$namespace" "$@" "$release" chart.tgz ||
        fail "the release $release has failed; the log says why"
}

{% if releases -%}
{% set path = params["kubernetes-artifacts"] ~ "/helm" -%}
{% set helm = artifact(path=path) -%}
from_muster /opt/kubernetes/helm {{ helm.sha256 | shell }} {{ path | shell }}
chmod 755 /opt/kubernetes/helm
{% endif -%}
{% for release in releases %}
{% set chart = artifact(path=release.chart) -%}
from_muster chart.tgz {{ chart.sha256 | shell }} {{ release.chart | shell }}
set -- --timeout {{ release.timeout_secs | default(value=600) }}s
{%- if release.wait | default(value=true) %} --wait{% endif %}
{% for template in release.values | default(value=[]) -%}
values values-{{ loop.index }}.yaml {{ render(template=template) | shell }}
set -- "$@" --values values-{{ loop.index }}.yaml
{% endfor -%}
release {{ release.name | shell }} {{ release.namespace | default(value="default") | shell }} "$@"
{% endfor -%}
say "releases: {{ releases | length }}"

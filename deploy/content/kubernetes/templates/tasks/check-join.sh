{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/api.sh" %}
stored=$(stored_version)
[ "$stored" = "$version" ] || fail "$cluster runs $stored, but kubernetes-version is $version"
output peer "$(joined_with ADDRESS)"

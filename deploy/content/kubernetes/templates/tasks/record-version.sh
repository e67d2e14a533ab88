{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/api.sh" %}
# A control plane may have been dropped from the job, and no kubelet may be newer than an API server.
have_all_servers_followed() {
    kube_once get pods --namespace kube-system --selector component=kube-apiserver --no-headers \
        --output 'custom-columns=:.spec.nodeName,:.spec.containers[0].image' >servers || return
    ! grep -v ":v$version\$" servers >&2
}
poll 120 "all API servers to have $version" have_all_servers_followed
output kubernetes-version "$version"

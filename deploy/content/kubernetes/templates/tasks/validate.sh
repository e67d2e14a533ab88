{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/packages.sh" %}
{% include "kubernetes/download.sh" %}
{% include "kubernetes/programs.sh" %}
install_packages ca-certificates curl
fetch_programs
{
    init_configuration "$(own_address)"
    shared_configuration
    # Any token and any hash will do.
    join_configuration "$(printf '%06d.%016d' 0 0)" "$(printf '%064d' 0)" \
        "controlPlane: {localAPIEndpoint: {advertiseAddress: $(own_address)} }"
    document UpgradeConfiguration </dev/null
} >kubeadm.yaml
# `init` and `join` would only warn of a misspelt field.
if ! "$programs/kubeadm" config validate --config kubeadm.yaml 2>errors; then
    cat errors >&2
    fail "kubeadm refuses its configuration; check param kubernetes-kubeadm: $(grep -v 'stack trace' errors | tail -n 1)"
fi
say "kubeadm $version accepts its configuration"

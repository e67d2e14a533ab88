{%- if params["kubernetes-version"] is undefined %}
{{ throw(message="set param kubernetes-version in the profile kubernetes-" ~ machine.labels.kubernetes ~ ", or in global") }}
{%- endif %}
version={{ params["kubernetes-version"] | shell }}
programs=/opt/kubernetes/$version
use_programs() { ln -sf "$programs/kubeadm" "$programs/kubelet" "$programs/kubectl" /usr/local/bin; }
# A member keeps its version until it is upgraded.
use_own_version() {
    version=$(noted kubelet-version)
    programs=/opt/kubernetes/$version
}

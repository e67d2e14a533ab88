{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/download.sh" %}
{% include "kubernetes/runtime.sh" %}
{% include "kubernetes/containerd.sh" %}
{% include "kubernetes/images.sh" %}
{% include "kubernetes/services.sh" %}
is_drained={{ params["kubernetes-is-drained"] | default(value=false) | shell }}
[ "$(membership)" = yes ] || fail "$name is no member of $cluster"
founded={{ params["kubernetes-founded"] | default(value="") | shell }}
[ "${founded:-$settings}" = "$settings" ] || fail "$cluster was founded with $founded, which cannot change to $settings"
wanted_version=$version
use_own_version

[ "$is_drained" = false ] || install_runtime
configure_containerd
[ "$version" != "$wanted_version" ] || import_new_images
if [ "$(noted role)" = control-plane ]; then
    # With different NICs or router ids, two of them would hold the virtual IP.
    is_complete={{ ([peer for peer in groups.control_planes if not peer.in_job] | length == 0) | shell }}
    if [ "$is_complete" = true ]; then
        share_address
    else
        say "keepalived keeps its settings, because not all control planes are in the job"
    fi
fi
start_pod_network
is_runtime_current || output has_other_runtime yes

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
[ "$(noted role)" = worker ] || share_address
start_pod_network
is_runtime_current || output has_other_runtime yes

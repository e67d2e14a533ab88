{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/prepare.sh" %}
{% include "kubernetes/node.sh" %}
[ "$(membership)" = yes ] || fail "$name is no member of $cluster"
[ "$(noted kubelet-version)" != "$version" ] || finish "its kubelet has $version"
fetch_programs
if [ "$(noted role)" = worker ]; then
    document UpgradeConfiguration </dev/null >kubeadm.yaml
    poll 120 "kubeadm upgrade node" "$programs/kubeadm" upgrade node --config kubeadm.yaml
fi
prepare_runtime
import_new_images
restart_kubelet "$version"
note kubelet-version "$version"
find /opt/kubernetes -mindepth 1 -maxdepth 1 -name '1.*' ! -name "$version" -exec rm -r {} +

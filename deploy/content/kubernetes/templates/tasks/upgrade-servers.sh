{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/download.sh" %}
{% include "kubernetes/programs.sh" %}
{% include "kubernetes/images.sh" %}
{% include "kubernetes/etcd-upgrade.sh" %}
[ "$(noted api-version)" != "$version" ] || finish "its servers have $version"
poll 180 "all members of etcd" etcdctl endpoint health --cluster
# Before a retry, the version may have been corrected, or images uploaded.
fetch_programs
import_new_images
refuse_unsafe_etcd
document UpgradeConfiguration </dev/null >kubeadm.yaml
# The first control plane upgrades the cluster's configuration, and the others follow it.
stored=$(stored_version)
[ "$stored" = "$version" ] || note first-of "$version"
if [ "$(noted first-of)" = "$version" ]; then set -- apply "v$version" --yes; else set -- node; fi
upgrade() { "$programs/kubeadm" upgrade "$@" --config kubeadm.yaml; }
# kubeadm gives up if the shared address moves during a request, and its own restart of the API server moves it.
upgrade "$@" || { await_steady_api && upgrade "$@"; } || fail "kubeadm upgrade $1 has failed; the log says why"
await_own_api
note api-version "$version"

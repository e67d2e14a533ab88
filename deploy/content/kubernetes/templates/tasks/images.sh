{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/download.sh" %}
{% set path = params["kubernetes-artifacts"] ~ "/" ~ params["kubernetes-version"] ~ "/images.tar" -%}
{% set file = artifact(path=path, optional=true) -%}
digest={{ (file.sha256 if file else "") | shell }}
[ -n "$digest" ] || finish "the images come from a registry"
images() { ctr --namespace k8s.io images "$@"; }
names() { images list --quiet | grep -v '^sha256:' | sort; }

from_muster "$programs/images.tar" "$digest" {{ path | shell }}
names >before
images import "$programs/images.tar"
rm "$programs/images.tar"
# When the disk fills up, the kubelet would delete images that it cannot get again.
names | comm -13 before - | while read -r image; do
    images label "$image" io.cri-containerd.pinned=pinned >/dev/null
done
say "the images of $version are there"

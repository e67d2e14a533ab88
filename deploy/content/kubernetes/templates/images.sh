{%- set path = params["kubernetes-artifacts"] ~ "/" ~ params["kubernetes-version"] ~ "/images.tar" %}
{%- set file = artifact(path=path, optional=true) %}
images_digest={{ (file.sha256 if file else "") | shell }}
images() { ctr --namespace k8s.io images "$@"; }
image_names() { images list --quiet | grep -v '^sha256:' | sort; }

import_images() {
    from_muster "$programs/images.tar" "$images_digest" {{ path | shell }}
    image_names >before
    images import "$programs/images.tar"
    rm "$programs/images.tar"
    # When the disk fills up, the kubelet would delete images that it cannot get again.
    image_names | comm -13 before - | while read -r image; do
        images label "$image" io.cri-containerd.pinned=pinned >/dev/null
    done
    echo "$images_digest" >"$programs/images.sha256"
}
import_new_images() { [ -z "$images_digest" ] || grep -qsx "$images_digest" "$programs/images.sha256" || import_images; }

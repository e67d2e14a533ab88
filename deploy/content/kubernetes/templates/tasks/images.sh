{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/download.sh" %}
{% include "kubernetes/images.sh" %}
[ -n "$images_digest" ] || finish "the images come from a registry"
import_images
say "the images of $version are there"

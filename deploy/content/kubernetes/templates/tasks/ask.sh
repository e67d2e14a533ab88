{% include "kubernetes/start.sh" %}
output member "$(membership)"
output api_version "$(noted api-version)"
output kubelet_version "$(noted kubelet-version)"
say "member of $cluster: $(membership)"

{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/download.sh" %}
{% if params["kubernetes-pod-network"] == "bridge" -%}
# By itself, a kubelet may read only its own Node.
cat >manifest.yaml <<'END'
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: muster-pod-network}
rules: [{apiGroups: [""], resources: [nodes], verbs: [list, watch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: muster-pod-network}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: muster-pod-network}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}]
END
apply manifest.yaml
{% endif -%}
{% for manifest in params["kubernetes-manifests"] -%}
{% if manifest.artifact is defined -%}
{% set file = artifact(path=manifest.artifact) -%}
from_muster manifest.yaml {{ file.sha256 | shell }} {{ manifest.artifact | shell }}
{% else -%}
printf '%s\n' {{ render(template=manifest.template) | shell }} >manifest.yaml
{% endif -%}
apply manifest.yaml
{% endfor -%}

{% include "kubernetes/start.sh" %}
{% include "kubernetes/kubeadm.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/compare.sh" %}
compare_settings
{% for member in machines -%}
{% if member.outputs.has_other_runtime is defined -%}
echo {{ member.name | shell }} >>other-runtime
{% endif -%}
{% endfor -%}
[ ! -s other-runtime ] || fault "To change containerd or runc, run kubernetes-patch for: $(list other-runtime)"
stop_at_faults
cp wanted.yaml outputs/kubernetes-applied
[ -n "$applied" ] || finish "$cluster works. Its settings of kubeadm were not compared; later runs compare them with those of today"
say "$cluster works, and has the settings of its profile"

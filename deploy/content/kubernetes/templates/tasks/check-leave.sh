{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
echo "$uuid" >leaving
{#- Another workflow may let only some of its machines leave. #}
{%- if job.name | default(value="") == "kubernetes-leave" %}
{%- for host in machines %}
echo {{ host.uuid | shell }} >>leaving
{%- endfor %}
{%- endif %}
kube get nodes --selector node-role.kubernetes.io/control-plane --no-headers \
    --output 'custom-columns=:.metadata.labels.muster/machine' >control-planes
grep -qvFf leaving control-planes || fail "the last control plane of $cluster cannot leave; start a job without one of them"

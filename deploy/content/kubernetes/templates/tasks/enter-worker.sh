{% include "kubernetes/start.sh" %}
{% include "kubernetes/member.sh" %}
begin
join_configuration {{ token | shell }} {{ outputs.authority | shell }} >kubeadm.yaml
run_kubeadm join
become_member

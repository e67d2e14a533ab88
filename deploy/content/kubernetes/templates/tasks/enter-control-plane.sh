{% include "kubernetes/start.sh" %}
{% include "kubernetes/member.sh" %}
key={{ certificate_key | shell }}
begin
join_configuration {{ token | shell }} {{ outputs.authority | shell }} \
    "controlPlane: {certificateKey: \"$key\", localAPIEndpoint: {advertiseAddress: $address} }" >kubeadm.yaml
run_kubeadm join
await_own_api
share_address
become_member

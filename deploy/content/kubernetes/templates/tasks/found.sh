{% include "kubernetes/start.sh" %}
{% include "kubernetes/member.sh" %}
founder={{ params["kubernetes-founder"] | default(value="") | shell }}
founded={{ params["kubernetes-founded"] | default(value="") | shell }}
[ "$founder" = "$uuid" ] || fail "$name has no claim to found $cluster; another job may have been quicker"

if [ "$(membership)" != yes ]; then
    [ -z "$founded" ] || fail "$cluster exists, and is not founded again"
    begin
    ! is_endpoint_taken || fail "something answers at $endpoint already; each cluster needs an address of its own"
    init_configuration "$address" >kubeadm.yaml
    shared_configuration >>kubeadm.yaml
    share_address
    run_kubeadm init --skip-token-print
    become_member
fi
output member yes
output kubernetes-founded "$settings"
lasting_configuration >outputs/kubernetes-applied
cp /etc/kubernetes/admin.conf secrets/kubernetes-admin
say "$cluster is founded at $endpoint"

{% include "kubernetes/start.sh" %}
{% include "kubernetes/version.sh" %}
{% include "kubernetes/api.sh" %}
{% include "kubernetes/forget.sh" %}
answer={{ outputs.member | default(value="") | shell }}
[ "$answer" = no ] || fail "$name has not said that it is no member"
stored=$(stored_version)
[ "$stored" = "$version" ] || fail "$cluster runs $stored, but kubernetes-version is $version"
forget {{ outputs.address | default(value="") | shell }}

if [ "$role" = control-plane ]; then
    poll 180 "all members of etcd; kubernetes-replace removes a dead one" etcdctl endpoint health --cluster
    key=$(kubeadm certs certificate-key)
    printf %s "$key" >secrets/certificate_key
    # Without an address, kubeadm would call the API at that of the default route, which the certificate may lack.
    cat >>stored.yaml <<END
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
certificateKey: "$key"
localAPIEndpoint: {advertiseAddress: $(joined_with ADDRESS)}
END
    poll 120 "the upload of the certificates" \
        kubeadm init phase upload-certs --upload-certs --skip-certificate-key-print --config stored.yaml
fi
token=$(poll 120 "a token" kubeadm token create --ttl 15m --description "for $name")
printf %s "$token" >secrets/token
output token_id "${token%.*}"
openssl x509 -in /etc/kubernetes/pki/ca.crt -noout -pubkey | openssl pkey -pubin -outform der >authority
output authority "$(sha256sum <authority | cut -d ' ' -f 1)"

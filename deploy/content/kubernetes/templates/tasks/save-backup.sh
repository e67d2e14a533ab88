{% include "kubernetes/start.sh" %}
{% include "kubernetes/network.sh" %}
{% include "kubernetes/api.sh" %}
{% set purpose = "backup" -%}
{% include "kubernetes/each-cluster.sh" %}
{% include "kubernetes/backup.sh" %}
case $store in
    file://*)
        case $(findmnt --noheadings --output SOURCE,FSTYPE --target "${store#file://}") in
            /dev/* | *' tmpfs' | *' overlay' | *' zfs' | '') fail "${store#file://} is no mounted share on $own_node, so a backup there would be lost with that machine" ;;
        esac
        ;;
esac

save_snapshot "$backup/etcd.db"
tar --create --file "$backup/kubernetes.tar" --directory /etc/kubernetes --anchored --exclude ./tmp .
# Without this file, which may be anywhere on the machine, nobody could read the Secrets in the snapshot.
encryption=$(sed -n 's/^ *- --encryption-provider-config=//p' /etc/kubernetes/manifests/kube-apiserver.yaml)
if [ -n "$encryption" ]; then
    server=$(poll 60 "the API server" running kube-apiserver)
    cp "/proc/${server#* }/root$encryption" "$backup/encryption.yaml"
fi
stored_configuration >"$backup/cluster.yaml"
kube get configmap kubelet-config --namespace kube-system --output jsonpath='{.data.kubelet}' >"$backup/kubelet.yaml"
control_planes >"$backup/control-planes"
founded={{ params["kubernetes-founded"] | default(value="") | shell }}
echo "$cluster ${founded:-$settings}" >"$backup/settings"

file=$cluster-$(date -u +%Y%m%dT%H%M%SZ).tar.gpg
tar --create --remove-files --file "$work/backup.tar" --directory "$work" backup
crypt --symmetric --cipher-algo AES256 --s2k-digest-algo SHA512 --s2k-count 65011712 --output "$work/$file" "$work/backup.tar"

# upload FILE: reads it back, because a server may answer with a login page or a redirect.
upload() {
    transfer --upload-file "$work/$1" "$store/$1" >/dev/null || fail "$store/$1 cannot be written; the log says why"
    transfer "$store/$1" | cmp -s - "$work/$1" || fail "$store/$1 does not have what was written to it"
}
upload "$file"
echo "$file" >"$work/$cluster-latest"
upload "$cluster-latest"
conclude "the backup is $store/$file"

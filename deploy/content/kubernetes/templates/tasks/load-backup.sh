{% include "kubernetes/start.sh" %}
{% include "kubernetes/member.sh" %}
{% include "kubernetes/backup.sh" %}
chosen={{ params["kubernetes-backup-file"] | default(value="") | shell }}

fetch_backup() {
    [ -n "$chosen" ] || chosen=$(transfer "$store/$cluster-latest") || fail "$store/$cluster-latest cannot be read"
    transfer --globoff --output "$work/encrypted" "$store/$chosen" || fail "$store/$chosen cannot be read"
    # gpg also unpacks a file that is not encrypted at all, which anybody could have made.
    if ! crypt --status-file status --decrypt --output "$work/backup.tar" "$work/encrypted" ||
        ! grep -qx '\[GNUPG:\] DECRYPTION_OKAY' status; then
        fail "$chosen is damaged, or kubernetes-backup-passphrase is wrong"
    fi
    tar --extract --file "$work/backup.tar" --directory "$work"
    rm "$work/encrypted" "$work/backup.tar"
    [ "$(cat "$backup/settings")" = "$cluster $settings" ] ||
        fail "$chosen is a backup of $(cat "$backup/settings"), not of $cluster $settings"
    saved=$(sed -n 's/^kubernetesVersion: v//p' "$backup/cluster.yaml")
    [ "$saved" = "$version" ] || fail "$chosen was made with $saved; set kubernetes-version to that"
}

refuse_old_control_planes() {
    ! is_endpoint_taken || fail "an old control plane still answers at $endpoint, so nothing is restored"
    while read -r host old_address; do
        for port in 6443 2380; do
            connections=$(curl -sk --max-time 4 -o /dev/null --write-out '%{num_connects}' "https://$old_address:$port" || true)
            [ "$connections" = 0 ] || fail "the old control plane $host still answers at $old_address, so nothing is restored"
        done
    done <"$backup/control-planes"
}

# kubeadm makes the files again that belong to one machine.
restore_files() {
    mkdir -p /etc/kubernetes
    printf './%s\n' admin.conf super-admin.conf kubelet.conf controller-manager.conf scheduler.conf manifests \
        'pki/apiserver*' 'pki/front-proxy-client.*' 'pki/etcd/server.*' 'pki/etcd/peer.*' 'pki/etcd/healthcheck-client.*' >own-files
    tar --extract --file "$backup/kubernetes.tar" --directory /etc/kubernetes --anchored --exclude-from own-files
}

in_etcd_image() {
    ctr --namespace k8s.io run --rm --mount "type=bind,src=$backup,dst=/backup,options=rbind:rw" \
        --mount "type=bind,src=$data,dst=/data,options=rbind:rw" "$etcd_image" "muster-$1-$$" "$@"
}
restore_etcd() {
    etcd_image=$(image_of etcd kubeadm.yaml)
    install -d -m 700 "$data"
    # Many images of etcd 3.5 lack etcdutl, and the etcdctl of 3.6 cannot restore.
    tool=etcdutl
    in_etcd_image etcdutl version || tool=etcdctl
    # Clients have seen later revisions. Unless etcd jumps past these, they would keep what they have cached.
    in_etcd_image $tool snapshot restore /backup/etcd.db --data-dir /data/restored --bump-revision 1000000000 --mark-compacted \
        --name "$node" --initial-cluster "$node=https://$address:2380" --initial-advertise-peer-urls "https://$address:2380" \
        --initial-cluster-token "muster-$(date +%s)" || fail "etcd cannot restore the snapshot; the log says why"
    mv "$data/restored/member" "$data"
    rmdir "$data/restored"
}

# The step may be repeated after it has succeeded.
if [ "$(membership)/$(noted restored-by)" != yes/{{ job.id }} ]; then
    fetch_backup
    # Only what a failed restore has left may go. Other data of etcd is newer than the backup.
    if [ "$(membership)" = no ] && [ -n "$(noted restored-by)" ] && [ -z "$(noted kubelet-version)" ]; then reset_machine; fi
    refuse_old_control_planes
    data=$(etcd_folder "$backup/cluster.yaml")
    [ ! -e "$data/member" ] || fail "$name still has data of etcd; move $data/member away first"
    begin
    note restored-by {{ job.id }}
    { init_configuration "$address" && echo --- && cat "$backup/cluster.yaml" && echo --- && cat "$backup/kubelet.yaml"; } >kubeadm.yaml
    rm -rf "$data/restored"
    # This also pulls the images.
    run_kubeadm init phase preflight
    restore_files
    restore_etcd
    share_address
    run_kubeadm init --skip-token-print --skip-phases preflight,addon
    become_member
fi
output member yes
output kubernetes-founded "$settings"
cp /etc/kubernetes/admin.conf secrets/kubernetes-admin
say "$cluster is restored${chosen:+ from $chosen}; never boot an old control plane from its old disk"

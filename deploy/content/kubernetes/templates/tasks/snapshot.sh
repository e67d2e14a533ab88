{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
install -d -m 700 /var/backups/kubernetes
save_snapshot /var/backups/kubernetes/etcd.db
mkdir -p returns
ln -s /var/backups/kubernetes/etcd.db returns/etcd.db
say "the snapshot is /var/backups/kubernetes/etcd.db on $own_node"

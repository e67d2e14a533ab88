{% include "kubernetes/start.sh" %}
{% include "kubernetes/api.sh" %}
# The pod of etcd can write only to this folder of the machine.
data=$(sed -n 's/^ *- --data-dir=//p' /etc/kubernetes/manifests/etcd.yaml)
poll 120 "a snapshot" etcdctl snapshot save "$data/snapshot.db"
install -d -m 700 /var/backups/kubernetes
mv --backup=simple "$data/snapshot.db" /var/backups/kubernetes/etcd.db
mkdir -p returns
ln -s /var/backups/kubernetes/etcd.db returns/etcd.db
say "the snapshot is /var/backups/kubernetes/etcd.db on $own_node"

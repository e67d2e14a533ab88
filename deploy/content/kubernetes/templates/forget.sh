# remove_from_etcd ADDRESS: a member that has never started has only an address. etcd itself refuses a removal that
# would cost its majority.
remove_from_etcd() {
    etcdctl member list >members || return
    id=$(awk -F ', ' -v name="$node" -v url="https://$1:2380" \
        '$3 == name || ($3 == "" && $4 == url) { print $1; exit }' members)
    [ -z "$id" ] || etcdctl member remove "$id"
}

# forget ADDRESS: removes the machine from etcd and from the API, if it is there.
forget() {
    find_node
    namesake=$(kube get node "$node" --ignore-not-found --output name)
    [ -n "$found" ] || [ -z "$namesake" ] ||
        fail "another machine is the Node $node; rename $name, or run kubectl delete node $node"
    [ "$node" != "$own_node" ] || fail "$name is the only control plane that answers, so it stays"
    if [ -n "$found" ] || [ "$role" = control-plane ]; then
        poll 180 "etcd to let $node go" remove_from_etcd "$1"
    fi
    [ -z "$found" ] || delete_node "$node"
}

delete_node() {
    kube delete node "$1" --ignore-not-found
    # Services would send requests to its pods for another minute.
    kube delete pods --all-namespaces --field-selector "spec.nodeName=$1" --force --wait=false
}

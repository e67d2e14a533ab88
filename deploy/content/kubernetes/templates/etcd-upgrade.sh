# Before 3.5.26, etcd may have kept removed members, which come back in 3.6 and can cost the majority.
refuse_unsafe_etcd() {
    is_wanted={{ params["kubernetes-kubeadm"].UpgradeConfiguration?.apply?.etcdUpgrade | default(value=true) | shell }}
    is_followed={{ params["kubernetes-kubeadm"].UpgradeConfiguration?.node?.etcdUpgrade | default(value=true) | shell }}
    is_allowed={{ params["kubernetes-allow-unsafe-etcd"] | shell }}
    if [ "$is_wanted/$is_followed" = false/false ] || [ "$is_allowed" = true ]; then return; fi
    stored_configuration >stored.yaml
    sed "s/^kubernetesVersion: .*/kubernetesVersion: v$version/" stored.yaml >next.yaml
    next_etcd=$(image_of etcd next.yaml)
    next_etcd=${next_etcd##*:}
    case ${next_etcd#v} in 3.5.*) return ;; esac
    poll 60 "the versions of etcd" etcdctl endpoint status --cluster >etcd-status
    oldest=$(awk -F ', ' '{ print $3 }' etcd-status | sort -V | head -n 1)
    printf '%s\n' 3.5.26 "$oldest" | sort -V --check=quiet ||
        fail "$version brings etcd $next_etcd, which is safe only from 3.5.26 on, but $cluster has $oldest." \
            "First upgrade to a patch release of Kubernetes with such an etcd, or set kubernetes-allow-unsafe-etcd"
}

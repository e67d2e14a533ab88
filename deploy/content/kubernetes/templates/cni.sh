# remove_cni_files CONFIGURATIONS DATA: removes what a pod network has left in /etc/cni/net.d and /var/lib, which
# `kubeadm reset` does not. Podman, nerdctl and CRI-O use the same folders.
remove_cni_files() (
    cd "$1" 2>/dev/null || exit 0
    rm -rf ./[0-9]*-multus.conf* multus.d whereabouts.d calico-kubeconfig calico-tls

    # containerd takes the first configuration by name. If that came after the join, it is the cluster's, whatever its chart.
    for file in [0-9]*; do
        case $file in *.conf | *.conflist | *.json) ;; *) continue ;; esac
        if [ -n "$(find "$file" -newer "$state/cluster")" ] && ! grep -Eq 'podman|nerdctl|"crio"' "$file"; then rm "$file"; fi
        break
    done
    for network in muster cilium calico canal flannel antrea kube-ovn kuberouter; do
        rm -f ./[0-9]*-"$network".conf*
    done

    # Cilium renames all other configurations.
    for file in *.cilium_bak; do
        [ ! -e "$file" ] || [ -e "${file%.cilium_bak}" ] || mv -- "$file" "${file%.cilium_bak}"
    done
    # Calico's name of the Node, and the addresses that Flannel, Calico and Canal have given to pods.
    rm -rf "$2/calico/nodename" "$2/cni/flannel" "$2/cni/networks/cbr0" "$2/cni/networks/k8s-pod-network"
)

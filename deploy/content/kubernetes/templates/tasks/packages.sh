{% include "kubernetes/start.sh" %}
{% include "kubernetes/network.sh" %}
{% include "kubernetes/packages.sh" %}
set -- ca-certificates conntrack containernetworking-plugins curl iproute2 iptables kmod nftables openssl procps
command -v containerd >/dev/null || set -- "$@" containerd
[ "$role" = worker ] || [ -z "$shared" ] || set -- "$@" keepalived
install_packages "$@"

# Other pod networks put their plugins here too.
mkdir -p /opt/cni/bin
for plugin in bridge host-local loopback portmap; do
    [ -e "/opt/cni/bin/$plugin" ] || install "/usr/lib/cni/$plugin" /opt/cni/bin
done
say "the packages are there"

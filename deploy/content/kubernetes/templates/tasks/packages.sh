{% include "kubernetes/start.sh" %}
{% include "kubernetes/network.sh" %}
export DEBIAN_FRONTEND=noninteractive
wanted="ca-certificates conntrack containernetworking-plugins curl iproute2 iptables kmod nftables openssl procps"
command -v containerd >/dev/null || wanted="$wanted containerd"
[ "$role" = worker ] || [ -z "$shared" ] || wanted="$wanted keepalived"

set --
for package in $wanted; do
    dpkg-query --show --showformat '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || set -- "$@" "$package"
done
if [ $# -gt 0 ]; then
    # Unlike `install`, this does not wait for a lock.
    poll 300 "apt-get update" outside apt-get -qq -o APT::Update::Error-Mode=any update
    outside apt-get -y -o DPkg::Lock::Timeout=600 -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold \
        --no-install-recommends install "$@"
fi

# Other pod networks put their plugins here too.
mkdir -p /opt/cni/bin
for plugin in bridge host-local loopback portmap; do
    [ -e "/opt/cni/bin/$plugin" ] || install "/usr/lib/cni/$plugin" /opt/cni/bin
done
say "installed: ${*:-nothing}"

# Checks for the cases `infiniband`. No NIC here has InfiniBand, so udev gets a made-up port. The RoCE NICs are a veth pair.

# udev_for KERNEL_NAME <RULES: what udev does with an interface of the port ib0. Only its GUID is as in the param.
udev_for() {
    checker validators/root "name=$1"'
        for folder in sys run etc/udev/rules.d; do mount -t tmpfs none /$folder; done
        mount -t proc none /proc
        cat >/etc/udev/rules.d/90-muster.rules
        nic=/sys/devices/nic
        mkdir -p $nic/net/$name /sys/class/net /sys/bus/pci/drivers/mlx5_core
        : >$nic/uevent
        ln -s ../../bus/pci/drivers/mlx5_core $nic/driver
        cd $nic/net/$name
        ln -s /sys/class/net subsystem
        printf "INTERFACE=$name\nIFINDEX=99\n" >uevent
        echo 32 >type
        echo a0:00:03:00:fe:80:00:00:00:00:00:01:00:02:c9:03:00:31:78:f2 >address
        SYSTEMD_DEVICE_VERIFY_SYSFS=0 udevadm test $PWD 2>/dev/null'
}

# check_ipoib ROOT [networkd]: the OS loads the module, and udev names the port but not its partition. For networkd, it
# also sets the mode and adds the partition.
check_ipoib() {
    local rules=$1/etc/udev/rules.d/90-muster-infiniband.rules
    has_lines "$1/etc/modules-load.d/muster-infiniband.conf" ib_ipoib
    udev_for ibport0.800a <"$rules" >said
    has_lines said INTERFACE=ibport0.800a
    udev_for ib1 <"$rules" >said
    has_lines said INTERFACE=ibport0
    if [ $# = 1 ]; then
        if grep /bin/ip said >&2; then false; fi
    else
        has_lines said "run: '/bin/ip link set dev ibport0 type ipoib mode connected'" \
            "run: '/bin/ip link add link ibport0 name ibport0.800a type ipoib pkey 0x800a'"
    fi
}

# check_ipoib_profiles FOLDER: what NetworkManager reads in these profiles.
check_ipoib_profiles() {
    local folder=$1
    profile_has() {
        checker validators/root 'nmcli --offline connection modify connection.autoconnect yes' <"$folder/$1.nmconnection" >said
        has_lines said "${@:2}"
    }
    profile_has ibft0 type=ethernet
    profile_has ib0 type=infiniband transport-mode=connected mtu=65520 interface-name=ibport0 \
        mac-address=80:00:02:08:FE:80:00:00:00:00:00:00:00:02:C9:03:00:31:78:F2
    profile_has ib0.800a type=infiniband parent=ibport0 p-key=32778 interface-name=ibport0.800a
    profile_has ibp1s0 type=infiniband transport-mode=datagram interface-name=ibp1s0 master=storage
    profile_has storage mode=active-backup primary=spare
    if grep cloned-mac said >&2; then false; fi
    profile_has roce0 route1_options=src=10.0.20.5,table=101 'routing-rule1=priority 32765 from 10.0.20.5 table 101'
    profile_has roce1 'routing-rule1=priority 100 from 10.0.20.6 to 10.0.20.0/24 tos 0x10 fwmark 0x7 table 102' \
        'routing-rule1=priority 32765 from 2001:db8:20::6 table 102'
}

show_routing='ip rule; ip -6 rule; ip route show table all'

# check_routing FILE: it has what $show_routing has printed, after the RoCE NICs were set up.
check_routing() {
    local pattern
    for pattern in '^32765:.from 10.0.20.5 lookup 101' '^32765:.from 2001:db8:20::6 lookup 102' \
        '^100:.from 10.0.20.6 to 10.0.20.0/24 tos 0x10 fwmark 0x7 lookup 102' \
        '^10.0.20.0/24 dev roce0 table 101 .*src 10.0.20.5' '^10.0.20.0/24 dev roce1 table 102 .*src 10.0.20.6' \
        '^default via 10.0.20.1 dev roce0 table 101 .*mtu 1400'; do
        grep -q "$pattern" "$1" || { echo "no $pattern in:" | cat - "$1" >&2; false; }
    done
}

# check_ifupdown FILE: ifupdown sets up the RoCE NICs, and would add the partition.
check_ifupdown() {
    checker readers/trixie 'cat >/tmp/interfaces
        ip link add roce0 type veth peer name roce1
        ifup --state-dir /tmp --no-scripts -i /tmp/interfaces roce0 roce1
        ifup --state-dir /tmp --no-act -i /tmp/interfaces ibport0.800a 2>&1
        '"$show_routing" <"$1" >said
    check_routing said
    grep -q 'echo 0x800a > /sys/class/net/ibport0/create_child' said
}

# check_networkd FOLDER: systemd-networkd understands all these files, and sets up the RoCE NICs.
check_networkd() {
    # With a read-only /sys, it does not wait for udev.
    tar -C "$1" -c . | checker validators/root 'for folder in run etc; do mount -t tmpfs none /$folder; done
        mount -t proc none /proc
        mount -t sysfs -o ro none /sys
        mkdir -p /run/systemd /etc/systemd/network
        tar -C /etc/systemd/network -x
        echo systemd-network:x:998:998::/:/bin/false >/etc/passwd
        echo 0123456789abcdef0123456789abcdef >/etc/machine-id
        ip link add roce0 type veth peer name roce1
        SYSTEMD_LOG_TARGET=console timeout 90 /lib/systemd/systemd-networkd 2>&1 &
        /lib/systemd/systemd-networkd-wait-online --timeout 60 -i roce0:routable -i roce1:routable || true
        '"$show_routing"'
        kill $!' >said
    if grep '^/etc/systemd/network/.*:[0-9]*:' said >&2; then false; fi
    check_routing said
}

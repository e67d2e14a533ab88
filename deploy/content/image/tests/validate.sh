. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

# check_rhel_network RENDERING RENDERER: after cloud-init has written the network for RHEL, bootcmd leaves only Muster's profiles.
check_rhel_network() {
    local profile profiles
    machine "rhel-$2"
    mkdir -p "$root/etc/cloud/cloud.cfg.d"
    checker readers/trixie "cat >/tmp/config
        cloud-init devel net-convert -p /tmp/config -k yaml -D rhel -O $2 -d /tmp/root >&2
        tar -C /tmp/root -c etc" <"$1/network-config" | tar -C "$root" -x
    grep -rq tagged "$root/etc"
    printf '#!/bin/sh\necho active\n' >"$root/bin/systemctl"
    printf '#!/bin/sh\necho "$*" >>/commands\n' | tee "$root/bin/nmcli" >"$root/bin/nm-online"
    chmod +x "$root"/bin/{systemctl,nmcli,nm-online}
    as_json <"$1/user-data" | jq -r '"set -e", .bootcmd[0][-1]' >bootcmd
    inside bootcmd >&2

    profiles=$root/etc/NetworkManager/system-connections
    diff <(grep -rlE 'left|right|tagged|uplink|dns *= *none' "$root/etc" | sort) \
        <(printf '%s\n' "$profiles"/{left,right,tagged,uplink}.nmconnection) >&2
    for profile in "$profiles"/*; do check_connection "$profile"; done
    has_lines "$profiles/uplink.nmconnection" lacp_rate=fast cloned-mac-address=52:54:00:00:00:01
    has_lines "$profiles/tagged.nmconnection" id=20 parent=uplink
    has_lines "$root/commands" 'connection reload'
}

# translate RENDERING SUITE RENDERER COMMAND: that cloud-init writes the network of a machine whose NIC eno1 has the first MAC.
# The command then runs in its /etc.
translate() {
    local reader=$cache/readers/$2
    mkdir -p translating/class/net/eno1/device
    echo 52:54:00:00:00:01 >translating/class/net/eno1/address
    echo 0 >translating/class/net/eno1/addr_assign_type
    { cat "$reader/etc/passwd"; echo systemd-network:x:0:0::/:/bin/false; } >translating/passwd
    { cat "$reader/etc/group"; echo systemd-network:x:0:; } >translating/group
    env -i PATH="$PATH" unshare --mount --net sh -ec 'mount -t tmpfs none "$0/tmp"
        mount --bind translating "$0/sys"
        for file in passwd group; do mount --bind "translating/$file" "$0/etc/$file"; done
        exec chroot "$0" sh -ec "$1"' "$reader" "cat >/tmp/config
        cloud-init devel net-convert -p /tmp/config -k yaml -D debian -O $3 -d /tmp/root >&2
        cd /tmp/root/etc
        $4" <"$1/network-config"
}

# run_bootcmd RENDERING: on a machine on which no service is enabled or running.
run_bootcmd() {
    machine "bootcmd-${1##*-}"
    mkdir -p "$root/etc/cloud/cloud.cfg.d"
    printf '#!/bin/sh\nexit 1\n' | install /dev/stdin "$root/bin/systemctl"
    echo 'modprobe() { :; }' >>"$root/mocks"
    as_json <"$1/user-data" | jq -r '"set -e", .bootcmd[0][-1]' >bootcmd
    inside bootcmd >&2
}

check_ifupdown() {
    local suite
    for suite in bookworm trixie; do
        translate "$1" $suite eni 'ifup --no-act --no-scripts --state-dir /tmp -i network/interfaces.d/50-cloud-init* -a 2>&1' >said
        grep -q 'addr add 192.0.2.10/.* dev eno1' said
        grep -q 'mtu 9000' said
        grep -q 'route add default via 192.0.2.1 .*dev eno1' said
        grep -Eq 'route (add|replace) default via 2001:db8::1 .*dev eno1' said
        grep -q 'link add link bond0 name bond0.20 type vlan id 20' said
        if grep '^route ' said >&2; then false; fi
        translate "$1" $suite eni 'ifquery -i network/interfaces.d/50-cloud-init* eno2' >said
        has_lines said 'bond-master: bond0' 'bond-primary: eno3'
    done
    run_bootcmd "$1"
    has_lines "$root/etc/resolv.conf" 'nameserver 192.0.2.53' 'search example.org'
}

check_translation_for_networkd() {
    local suite
    for suite in bookworm trixie; do
        translate "$1" $suite networkd 'cd systemd/network; grep . *' | sed 's/^10-cloud-init-//; s/\.network:/ /' >said
        has_lines said 'eno1 '{Name=eno1,Address=192.0.2.10/24,MTUBytes=9000,Gateway=192.0.2.1,Gateway=2001:db8::1,Destination=203.0.113.0/24} \
            'eno1 DNS=192.0.2.53' 'eno2 '{Name=eno2,DHCP=ipv4} 'fabric '{Name=fabric,Address=10.0.8.5/24}
    done
    run_bootcmd "$1"
    has_lines "$root/etc/resolv.conf" 'nameserver 192.0.2.53'
    grep -q 'NAME="fabric"' "$root/etc/udev/rules.d/90-muster-infiniband.rules"
}

check_profiles_by_fact() {
    run_bootcmd "$1"
    check_connection "$root/etc/NetworkManager/system-connections/lan.nmconnection"
    has_lines "$root/etc/NetworkManager/system-connections/lan.nmconnection" address1=192.0.2.10/24 route1=0.0.0.0/0,192.0.2.1
}

check_passed_to_netplan() {
    local suite
    for suite in bookworm trixie; do
        diff <(translate "$1" $suite netplan 'cat netplan/*' | as_json | jq -S .network) <(as_json <"$1/network-config" | jq -S .) >&2
    done
}

# The image has netplan, and then NetworkManager instead.
check_infiniband() {
    machine infiniband
    mkdir -p "$root/etc/cloud/cloud.cfg.d"
    for program in netplan systemctl udevadm; do printf '#!/bin/sh\n' | install /dev/stdin "$root/bin/$program"; done
    echo 'modprobe() { echo "modprobe $*" >>/commands; }' >>"$root/mocks"
    as_json <"$1/user-data" | jq -r '"set -e", .bootcmd[0][-1]' >bootcmd
    inside bootcmd >&2
    has_lines "$root/commands" 'modprobe ib_ipoib'
    check_ipoib "$root" networkd
    checker readers/trixie 'cat >/tmp/config
        cloud-init devel net-convert -p /tmp/config -k yaml -D rhel -O network-manager -d /tmp/root' <"$1/network-config" >&2
    rm "$root/bin/netplan"
    inside bootcmd >&2
    check_ipoib "$root"
    check_ipoib_profiles "$root/etc/NetworkManager/system-connections"
}

check_own_sources() {
    machine_for "$1" bios
    mkdir -p "$root/etc/apt/apt.conf.d"
    as_json <"$1/user-data" | jq -r '"set -e", .bootcmd[0][-1]' >bootcmd
    inside bootcmd >&2
    check_apt_sources "$root"
    check_apt_proxy "$root" 90proxy
    inside choose-disk >&2
    check_stops early-fails choose-disk
}

# The installer has fetched seed/ by HTTP. The agent brings the text with the passwords, unless it is too old.
check_secrets() {
    machine_for "$1" bios
    install -D "$1/seed/user-data" "$root/tmp/files/seed/user-data"
    printf '#!/bin/sh\nexit 2\n' | install /dev/stdin "$root/tmp/muster-agent"
    check_stops old-agent choose-disk
    grep -q 'muster agent upload' said

    install "$1/seed/user-data" "$root/tmp/files/seed/user-data"
    printf '#!/bin/sh\n[ "$2" = --help ] || cat "/files/$2"\n' | install /dev/stdin "$root/tmp/muster-agent"
    inside choose-disk >&2
    cmp "$1/user-data" "$root/tmp/files/seed/user-data" >&2
    rm -r "$root"/tmp/{files,muster-agent}
}

# The volume group has 10 free extents, and 510 once its partition has grown.
check_lvm_growth() {
    machine lvm
    disk sda 8000
    mkdir -p "$root/sys/block/sda/sda3"
    echo 3 >"$root/sys/block/sda/sda3/partition"
    ln -s sda/sda3 "$root/sys/block/sda3"
    cat >>"$root/mocks" <<'END'
findmnt() { echo /dev/mapper/vg-root; }
lsblk() { echo lvm; }
growpart() { echo growpart "$@" >>/commands; }
lvm() {
    case $* in
        *vg_name*) echo '  vg' ;;
        *pv_name*) echo '  /dev/sda3' ;;
        *vg_free_count*) if grep -qs pvresize /commands; then echo '  510'; else echo '   10'; fi ;;
        *) echo "$@" >>/commands ;;
    esac
}
END
    printf '#!/bin/sh\nfor script; do :; done\n. /mocks\n. "$script"\n' | install /dev/stdin "$root/bin/systemd-run"
    # The report of the host keys is not what this checks.
    printf '#!/bin/sh\ncat >/dev/null\n' | install /dev/stdin "$root/bin/bash"
    : >"$root/etc/growroot-disabled"
    inside "$1/seed/vendor-data" >&2
    [ ! -e "$root/commands" ]
    rm "$root/etc/growroot-disabled"
    printf 'growpart:\n  mode: "off"\n' | install -D /dev/stdin "$root/etc/cloud/cloud.cfg"
    inside "$1/seed/vendor-data" >&2
    [ ! -e "$root/commands" ]
    rm "$root/etc/cloud/cloud.cfg"
    inside "$1/seed/vendor-data" >&2
    has_lines "$root/commands" 'growpart /dev/sda 3' 'lvextend --resizefs --extents +500 /dev/mapper/vg-root'
}

# install_root COMMANDS: runs them with the functions of the installer of root archives. The first node breaks off.
install_root() {
    { sed '/^export PATH/,$d' "$rendering/install-root.sh"; cat <<'END'; echo "$1"; } >steps
unset -f awk
cd /tmp
first_node_fails() {
    while [ "$1" != --range ]; do shift; done
    start=${2%-*} limit=99
    [ -e broken ] || limit=2
    : >broken
    printf archive | tail -c +$((start + 1)) | head -c $limit >"$4"
    [ $limit != 2 ]
}
END
    inside steps
}

check_root_archive() {
    machine_for "$rendering" bios
    [ "$(install_root 'curl() { first_node_fails "$@"; }; pieces 7')" = archive ]
    # The made-up curl prints each file that it fetches by HTTPS, and notes a request by HTTP in /reports.
    [ "$(install_root 'mkdir -p seed; : >seed/user-data; download_seed user-data')" = "$(<"$rendering/user-data")" ]
    [ "$(install_root 'echo https_only >seed/user-data; download_seed user-data')" = "$(cat "$rendering/user-data"{,})" ]
    install_root 'muster_check_storage && check_room' >&2
    [ ! -e "$root/reports" ]
    if install_root 'space1=1200; check_room' >&2; then false; fi
    grep -q '/ has 888 MiB, but needs 1022 MiB' "$root/reports"
}

# A root archive with dracut, one kernel and the folder of a removed one, unpacked on LUKS. /data is a kept disk.
unpacked_machine() {
    machine "unpacked-${rendering##*-}"
    mkdir -p "$root"/{proc,run/muster-storage/{erased,kept}} "$root"/target/{boot,etc/default,usr/bin,lib/modules/{6.1,6.12}}
    touch "$root"/target/{usr/bin/dracut,boot/vmlinuz-{6.12,0-rescue}} "$root/proc/cmdline"
    cp "${BASH_SOURCE[0]%/*}/../../../media/network-arguments.sh" "$root/tmp/"
    printf '%s\n' 'search example.org' 'nameserver 192.0.2.53' >"$root/etc/resolv.conf"
    printf '%s\n' 'system_crypt UUID=1111 none luks' 'data_crypt UUID=2222 none luks' >"$root/target/etc/crypttab"
    printf '%s\n' rd.luks.uuid=1111 rd.lvm.vg=system >"$root/run/muster-storage/erased/arguments"
    cat >>"$root/mocks" <<'END'
chroot() { shift; case $1 in debconf-set-selections) cat ;; *) echo "$*" ;; esac >>/commands; }
blkid() { echo "$*" | sed 's,.*UUID=,/dev/,; t; s,.*/,,'; }
findmnt() { echo /dev/md127; }
mount() { :; }
umount() { :; }
END
}

# Also a later initramfs finds the volumes, because the kernel line names them.
check_dracut() {
    unpacked_machine
    install_root 'set -e; firmware=bios; write_initramfs; write_boot_loader' >&2
    [ "$(grep ^dracut "$root/commands")" = 'dracut --force --no-hostonly --kver 6.12' ]
    grep -rq '^GRUB_CMDLINE_LINUX=.* rd.luks.uuid=1111 rd.luks.uuid=2222 rd.lvm.vg=system' "$root/target/etc/default"
    has_lines "$root/target/etc/crypttab" 'luks-2222 UUID=2222 none luks'
    has_lines "$root/target/usr/lib/dracut/modules.d/99muster-network/resolv.conf" 'search example.org'
}

check_labels() {
    local records=$root/run/muster-storage contexts=/etc/selinux/targeted/contexts/files/file_contexts
    install -D /dev/null "$root/target$contexts"
    printf '%s\n' SELINUX=enforcing SELINUXTYPE=targeted >"$root/target/etc/selinux/config"
    : >"$root/target/.autorelabel"
    printf '%s\n' '/boot/efi /dev/a vfat' '/boot /dev/b ext4' '/ /dev/c xfs' 'none /dev/d swap' >"$records/erased/mounts"
    printf '%s\n' '/data /dev/e xfs' '/blank /dev/f xfs' >"$records/kept/mounts"
    echo '/data /dev/e xfs' >"$records/kept/recognised"
    install_root 'set -e; label_files' >&2
    diff <(grep ^setfiles "$root/commands") <(printf "setfiles -F -m -r /run/muster-labels $contexts /run/muster-labels%s\n" /boot '' /blank) >&2
    [ ! -e "$root/target/.autorelabel" ]
}

# networkd_files ARGUMENT…: an installer with these kernel arguments leaves files in the folder $files.
networkd_files() {
    echo "$*" >"$root/proc/cmdline"
    install_root 'set -e; unlock_by_dracut' >&2
    files=$root/target/usr/lib/dracut/modules.d/99muster-network/network
}

check_networkd() {
    local files bond=$root/sys/class/net/bond0/bonding
    install -D /dev/null "$root/target/lib/systemd/systemd-networkd"
    mkdir -p "$bond"
    echo '802.3ad 4' >"$bond/mode"
    echo 'fast 1' >"$bond/lacp_rate"
    echo 100 >"$bond/miimon"
    networkd_files ifname=nic0:52:54:00:00:00:01 ifname=nic1:52:54:00:00:00:02 bond=bond0:nic0,nic1:mode=4,miimon=100,lacp_rate=fast:9000 \
        vlan=vlan20:bond0 ip=bond0:none:9000:52:54:00:00:00:01 ip=192.0.2.10::192.0.2.1:255.255.255.192::vlan20:none \
        rd.route=203.0.113.0/24:192.0.2.2:vlan20
    has_lines "$files/00-muster-nic1.network" PermanentMACAddress=52:54:00:00:00:02 Bond=bond0
    has_lines "$files/00-muster-bond0.netdev" Mode=802.3ad LACPTransmitRate=fast MIIMonitorSec=100ms MACAddress=52:54:00:00:00:01
    has_lines "$files/00-muster-bond0.network" VLAN=vlan20 MTUBytes=9000
    has_lines "$files/00-muster-vlan20.netdev" Id=20
    has_lines "$files/00-muster-vlan20.network" Address=192.0.2.10/26 Gateway=192.0.2.1 Destination=203.0.113.0/24 Gateway=192.0.2.2

    networkd_files ifname=nic0:52:54:00:00:00:01 'ip=[2001:db8::10]::[fe80::1]:64::nic0:none'
    has_lines "$files/00-muster-nic0.network" Address=2001:db8::10/64 Gateway=fe80::1
    networkd_files ifname=nic0:52:54:00:00:00:01 ip=nic0:dhcp6 muster.ipv6=2001:db8::11/64
    has_lines "$files/00-muster-nic0.network" Address=2001:db8::11/64 IPv6AcceptRA=yes

    mkdir "$root/sys/class/net/eth1"
    echo 52:54:00:00:00:02 >"$root/sys/class/net/eth1/address"
    echo "ip() { echo '3: eth1 inet 192.0.2.10/24'; }" >>"$root/mocks"
    networkd_files BOOTIF=01-52-54-00-00-00-01
    has_lines "$files/00-muster-boot.network" PermanentMACAddress=52:54:00:00:00:02 DHCP=ipv4 ClientIdentifier=mac
}

check_efi_partition() {
    echo 'udevadm() { echo /dev/md/efi /dev/disk/by-id/md-uuid-1; }' >>"$root/mocks"
    echo ID=ubuntu >"$root/target/usr/lib/os-release"
    install_root 'set -e; firmware=uefi; write_boot_loader' >&2
    has_lines "$root/commands" 'grub-common grub-efi/install_devices multiselect /dev/disk/by-id/md-uuid-1'
}

# unpack DIGEST: the installer unpacks root.archive into the folder unpacked-root, with the host's GNU tar.
unpack() (
    rm -rf unpacked-root unpacking
    mkdir unpacked-root unpacking
    sed -n '/^\(fetch\|unpack\)_archive()/,/^}/p' "$rendering/install-root.sh" |
        sed "s|/target|../unpacked-root|; s|= '0' ]|= $1 ]|" >unpacking/steps
    cd unpacking
    bash -ec 'pieces() { cat ../root.archive; }; fail() { echo "$1"; exit 1; }; . ./steps; unpack_archive'
)

check_unpacking() {
    install -D -m 4750 -o 1234 -g 4321 /dev/null packed-root/usr/bin/ping
    setcap cap_net_raw=ep packed-root/usr/bin/ping
    "$python/python" -c 'import os; os.setxattr("packed-root/usr", "user.note", b"kept")'
    tar --create --zstd --xattrs --xattrs-include='*' --file root.archive -C packed-root .
    unpack "$(sha256sum <root.archive | cut -d ' ' -f 1)"
    [ "$(stat -c '%a %u:%g' unpacked-root/usr/bin/ping)" = '4750 1234:4321' ]
    [[ $(getcap unpacked-root/usr/bin/ping) = *cap_net_raw=ep ]]
    "$python/python" -c 'import os; assert os.getxattr("unpacked-root/usr", "user.note") == b"kept"'
    if unpack 1 >said; then false; fi
    grep -q 'The root archive is damaged' said
}

echo 'again() { exit 1; }; fail() { echo "$1"; exit 1; }; . /files/choose-disk.sh' >choose-disk
machine_for "$1" bios
check_stops cancelled choose-disk

for rendering; do
    case $rendering in
        *-by-ifupdown) check_ifupdown "$rendering" ;;
        *-by-networkd) check_translation_for_networkd "$rendering" ;;
        *-by-network-manager) check_profiles_by_fact "$rendering" ;;
        *-by-netplan) check_passed_to_netplan "$rendering" ;;
    esac
    [[ $rendering != *-own-sources ]] || check_own_sources "$rendering"
    [[ $rendering != *-full ]] || check_secrets "$rendering"
    [[ $rendering != *-infiniband ]] || check_infiniband "$rendering"
    [[ $rendering != *-root-archive ]] || { check_root_archive; check_unpacking; check_dracut; check_labels; }
    [[ $rendering != *-root-networkd ]] || { check_dracut; check_networkd; check_efi_partition; }
    if [[ $rendering = *-trunk ]]; then
        # This case has an image of the site, and only those can have LVM.
        check_lvm_growth "$rendering"
        check_rhel_network "$rendering" sysconfig
        check_rhel_network "$rendering" network-manager
    fi
    check_cloud_config "$rendering/user-data"
    is_new "$rendering/network-config" || continue
    as_json <"$rendering/network-config" | jq '{network: (.network // . // {version: 2})}' >netplan
    check_netplan netplan
done
echo '`cloud-init schema`, `netplan`, `cloud-init devel net-convert`, `nmcli`'

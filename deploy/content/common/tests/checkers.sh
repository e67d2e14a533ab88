# What each `tests/validate.sh` sources. Such a script gets the folder of a system, and then one folder for each
# rendering, with its files and params.json. It runs in a directory that the family shares. It fails if a checker does,
# and else prints which checkers it has used.
set -eEuo pipefail
shopt -s nullglob
. "${BASH_SOURCE[0]%/*}/machine.sh"
. "${BASH_SOURCE[0]%/*}/infiniband.sh"
system=$1
shift
trap 'echo "${rendering:-}: failed: $BASH_COMMAND" >&2' ERR
python=$cache/validators/python/bin
[ -d "$python" ] || { echo "the checkers are missing; run: make payload" >&2; exit 1; }

# is_new FILE…: whether these texts have not been checked yet.
is_new() { mkdir "seen-$(cat "$@" | sha256sum | cut -c 1-32)" 2>/dev/null; }

as_json() { "$python/python" -c 'import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)'; }

# checker ROOT SCRIPT: runs a script in an unpacked root, without a network and with a /tmp of its own.
checker() {
    env -i PATH="$PATH" unshare --mount --net \
        sh -ec 'mount -t tmpfs none "$0/tmp"; exec chroot "$0" sh -ec "$1"' "$cache/$1" "$2"
}

check_cloud_config() {
    is_new "$1" || return 0
    checker readers/trixie 'cat >/tmp/config; cloud-init schema -c /tmp/config' <"$1" >said 2>&1 || { cat said >&2; false; }
}

# This is the program behind `netplan generate`, which would also talk to udev.
check_netplan() {
    is_new "$1" || return 0
    checker validators/root 'umask 077; mkdir -p /tmp/etc/netplan; cat >/tmp/etc/netplan/a.yaml
        /lib/netplan/generate --root-dir /tmp' <"$1" >&2
}

check_connection() {
    is_new "$1" || return 0
    checker validators/root 'nmcli --offline connection modify connection.autoconnect yes' <"$1" >said
    # NetworkManager drops what it does not understand.
    ! grep -E '^(address|route|dns|mtu|mac-|cloned|master|parent|mode|lacp)' "$1" | grep -ivxFf said >&2
}

# has_lines FILE LINE…
has_lines() {
    local line
    for line in "${@:2}"; do grep -qxF "$line" "$1" || { echo "$1 lacks $line" >&2; false; }; done
}

# check_initrd_network RENDERING: NetworkManager understands the kernel arguments, and gives exactly one interface an address.
# The profiles are left in the folder initrd.
check_initrd_network() {
    local family=ipv4
    [[ ${1##*/} != *-ipv6* ]] || family=ipv6
    rm -rf initrd
    mkdir initrd
    checker validators/root '/usr/lib/NetworkManager/nm-initrd-generator -c /tmp/profiles -i /tmp/data -r /tmp/conf -- $(cat) >&2
        tar -C /tmp/profiles -c .' <"$1/kernel-args" 2>said | tar -C initrd -x
    [ ! -s said ] || { cat said >&2; false; }
    [ "$(sed -n "/^\[$family\]/,/^\$/p" initrd/* | grep -cE '^method=(auto|manual)')" = 1 ]
    [[ $1 != *-ipv6-vlan ]] || has_lines initrd/vlan20.nmconnection address1=2001:db8:20::10/64,2001:db8:20::1 \
        'dns=2001:db8:20::53;' route1=2001:db8:30::/48,fe80::2
    [[ $1 != *-infiniband-installer ]] || has_lines initrd/ibp2s0.nmconnection type=infiniband slave-type=bond
    [[ $1 = *-trunk ]] || return 0
    has_lines initrd/nic0.nmconnection slave-type=bond
    has_lines initrd/nic1.nmconnection slave-type=bond
    has_lines initrd/bond0.nmconnection mode=802.3ad lacp_rate=fast mtu=9000 cloned-mac-address=52:54:00:00:00:01
    has_lines initrd/vlan20.nmconnection id=20 parent=bond0 address1=192.0.2.10/24,192.0.2.1 'dns=192.0.2.53;' \
        route1=203.0.113.0/24,192.0.2.2
}

# The disk nvme0n1 is blank.
add_disks_for_layouts() {
    local name
    disk sdb 480103
    for name in sdc sdd sde sdf; do disk $name 4000787; done
    truncate -s $(($(<"$root/sys/block/nvme0n1/size") * 512)) "$root/dev/nvme0n1"
    printf '#!/bin/sh\necho "${0##*/} $*" >>/commands\n' | tee "$root"/bin/{sfdisk,mkfs.xfs} >/dev/null
    chmod +x "$root"/bin/{sfdisk,mkfs.xfs}
    echo 'blkid() { case $* in *"-s UUID"*) echo 1234 ;; *"-s TYPE -o value"*) cat /files/type ;; esac; }' >>"$root/mocks"
    echo 'mount() { echo mount "$@" >>/commands; }; umount() { :; }' >>"$root/mocks"
}

# check_kept_disk SCRIPT SYSTEM_FOLDER: /data is on nvme0n1, which is formatted only if it is blank. The script has just
# run, and so has the one at the end of the install.
check_kept_disk() {
    local part=$root/sys/block/nvme0n1/nvme0n1p1
    has_lines "$root/commands" 'mkfs.xfs -qf /dev/nvme0n1p1'
    has_lines "$root/$2/etc/fstab" 'UUID=1234 /data xfs defaults 0 0'

    echo data | dd "of=$root/dev/nvme0n1" conv=notrunc status=none
    machine_for "$rendering" bios
    check_stops unrecognised "$1"
    grep -q 'keeps /dev/nvme0n1, which is not blank' "$root/reports"

    mkdir "$part"
    echo PARTNAME=muster-keep | tee "$part/partition" >"$part/uevent"
    machine_for "$rendering" bios
    echo xfs >"$root/files/type"
    inside "$1" >&2
    has_lines "$root/commands" 'blockdev --setro /dev/nvme0n1p1'
    if grep nvme0n1 "$root/commands" | grep -v '^blockdev --[gs]etr\|^mount -t xfs -o ro,norecovery' >&2; then false; fi
    has_lines "$root/run/muster-storage/kept/fstab" 'UUID=1234 /data xfs defaults 0 0'

    mv "$part" "$root/sys/block/sda/sda1"
    machine_for "$rendering" bios
    check_stops swapped "$1"
    grep -q 'would erase /dev/sda, which has a kept volume' "$root/reports"
    rm -r "$root"
}

# machine_for RENDERING bios|efi: a fresh machine that has what the examples of install-disk name.
machine_for() {
    local disks=one
    ! grep -q '"install-disk"' "$1/params.json" || disks=two
    ! grep -q '"install-storage":\[{' "$1/params.json" || disks=many
    if [ ! -d $disks ]; then
        machine $disks
        disk nvme0n1 2000398 device/serial=S4EVNX0N wwid=eui.5002538e40a1b2c3
        [ $disks = one ] || disk sda 480103 serial=SECOND
        [ $disks != many ] || add_disks_for_layouts
        mkdir -p "$root"/{mnt/sysroot,target}/{root,etc/{sudoers.d,dnf,netplan,cloud/cloud.cfg.d}}
    fi
    root=$disks
    rm -rf "$root"/{files,agent,reports,run/muster-storage,order,commands,waits,grubby,sys/firmware/*,tmp/muster,run/muster,run/udev/data/*}
    find "$root"/{mnt,target} -type f -delete
    mkdir "$root/sys/firmware/$2"
    cp -r "$1" "$root/files"
}

# The last report, and no other, has ended the install. Under UEFI, the boot order is as the param says.
check_end() {
    local order=0002,0007,0001
    [[ $(grep -c Bearer "$root/reports") = 1 && $(tail -n 1 "$root/reports") = *status=done ]]
    ! grep -q '"boot-order":"disk"' "$root/files/params.json" || order=0007,0001,0002
    ! grep -q '"install-agent":true' "$root/files/params.json" || [ -s "$root/agent" ]
    ! grep -q 'Windows 2020' "$root/files/params.json" || grep -q '^--args=.*acpi_osi="Windows 2020"$' "$root/grubby"
    [[ ! -d $root/sys/firmware/efi || $(<"$root/order") = "$order" ]]
}

# check_failure SCRIPT HANDLER WORDS: the script fails and reports these words, and the handler of errors adds no report.
check_failure() {
    if inside "$1" >said 2>&1; then false; fi
    grep -q "$3" "$root/reports"
    inside "$2" >said 2>&1
    [[ $(grep -c Bearer "$root/reports") = 1 && $(tail -n 1 "$root/reports") = *status=failed ]]
}

# check_causes HANDLER WORDS…: the handler of errors reports each of these texts, and nothing that is marked SECRET.
check_causes() {
    local words
    rm -f "$root"/{reports,{tmp,run}/muster/{failed,stopped}}
    inside "$1" >&2
    for words in "${@:2}"; do grep -qF "$words" "$root/reports" || { cat "$root/reports" >&2; false; }; done
    check_unreported SECRET
}

check_unreported() { if grep -F "$1" "$root/reports" >&2; then false; fi; }

# check_stops FAULT SCRIPT: with the file FAULT in /files, the script fails, says why, and writes to no disk.
check_stops() {
    touch "$root/files/$1"
    if inside "$2" >said 2>&1; then false; fi
    case $1 in
        cancelled) grep -q 'install was cancelled' said ;;
        early-fails) grep -q 'install-early ended with status 1' "$root/reports" ;;
    esac
    if grep -sv ^udevadm "$root/commands" >&2; then false; fi
}

# The credentials of the cases own-sources, as a URL has them.
proxy_user=LAB%5Cana proxy_password=it%27s%40%24%28odd%7C%26%25

# check_certificate FILE: it is that of the cases own-sources.
check_certificate() { [[ $(openssl x509 -noout -subject -in "$1") = *Example ]]; }

# check_apt_sources FOLDER: real apt finds only the flat repository in the system in this folder.
check_apt_sources() {
    apt-get -o "Dir=$PWD/$1" indextargets --no-release-info --format '$(REPO_URI)' | sort -u >said
    [ "$(<said)" = https://tools.example.net/deb/ ]
    has_lines "$1/etc/apt/keyrings/muster-flat.asc" "Comment: it's \$(odd" %end
    check_certificate "$1/usr/local/share/ca-certificates/muster-1.crt"
}

# check_apt_proxy FOLDER CONFIG: apt has the proxy's password, and the exemption in this file of apt.conf.d.
check_apt_proxy() {
    local login=$1/etc/apt/auth.conf.d/muster-proxy.conf
    has_lines "$login" "machine http://proxy.example.org:3128 login LAB\\ana password it's@\$(odd|&%"
    [ "$(stat -c %a "$login")" = 600 ]
    apt-config -c "$1/etc/apt/apt.conf.d/$2" dump >said
    has_lines said 'Acquire::https::Proxy::tools.example.net "DIRECT";'
}

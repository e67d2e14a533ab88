# Runs %pre and %post under BIOS and UEFI, and gives ksvalidator each kickstart with the parts that %pre has written.
. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

# read_kickstart FILE: prints the repositories and the SELinux mode that pykickstart finds.
read_kickstart() {
    "$python/python" -c 'import sys
from pykickstart import parser, version
handler = version.makeVersion("RHEL9")
parser.KickstartParser(handler).readKickstart(sys.argv[1])
print("selinux", handler.selinux.selinux)
for repo in handler.repo.repoList:
    print(repo.name, repo.baseurl, repo.proxy or "direct")' "$1"
}

check_own_sources() {
    read_kickstart "$made.efi" >said
    has_lines said 'selinux 2' 'muster-tools https://tools.example.net/rpm/$releasever direct' \
        "muster-far https://far.example.org http://$proxy_user:$proxy_password@proxy.example.org:3128"
    check_certificate "$root/etc/pki/ca-trust/source/anchors/muster-1.crt"
    check_certificate "$root/mnt/sysroot/etc/pki/ca-trust/source/anchors/muster-1.crt"
    has_lines "$root/mnt/sysroot/etc/yum.repos.d/muster-tools.repo" gpgcheck=1 proxy=_none_
    has_lines "$root/mnt/sysroot/etc/dnf/dnf.conf" 'proxy_username=LAB\ana' "proxy_password=it's@\$(odd|&%"
    echo "INF Curl error (56) at /repodata/ by http://$proxy_user:$proxy_password@proxy.example.org" >"$root/tmp/packaging.log"
    check_causes onerror proxy.example.org
    rm "$root/tmp/packaging.log"
    check_unreported odd
    machine_for "$rendering" bios
    check_stops early-fails pre
}

# The OS has one encrypted volume, which has a binding in slot 1 from an earlier install.
check_unlock() {
    machine_for "$rendering" bios
    check_stops other-tang-key pre
    grep -q 'has no key with the thumbprint' "$root/reports"

    machine_for "$rendering" bios
    inside pre >&2
    echo 'luks-1234 UUID=1234 none discard' >"$root/mnt/sysroot/etc/crypttab"
    echo '1: sss {}' >"$root/files/slots"
    mkdir -p "$root/proc"
    echo 'ifname=nic0:52:54:00:00:00:01 vlan=vlan20:nic0 ip=vlan20:dhcp inst.ks=SECRET' >"$root/proc/cmdline"
    cat - post >bound-post <<'END'
blkid() { case $* in *"-o device"*) echo /dev/nvme0n1p3 ;; *) echo 1234 ;; esac; }
blockdev() { echo 0; }
cryptsetup() { [ "$(cat)" = "key of slot 2" ] && [ ! -e /files/wrong-key ]; }
clevis() {
    case $2 in
        list) cat /files/slots ;;
        bind) cat >/files/passphrase && echo "2: sss $8" >>/files/slots ;;
        pass) echo "key of slot $6" ;;
        unbind) sed -i "/^$7:/d" /files/slots ;;
    esac
}
END
    inside bound-post >&2
    [ "$(<"$root/files/passphrase")" = "it's \$(secret) %s" ]
    [ "$(sed 's/^2: sss //' "$root/files/slots" | jq -r '.pins.sss.pins.tang[0].url')" = http://192.0.2.7:7500 ]
    has_lines "$root/mnt/sysroot/etc/dracut.conf.d/muster-unlock.conf" \
        'kernel_cmdline+=" rd.neednet=1 ifname=nic0:52:54:00:00:00:01 vlan=vlan20:nic0 ip=vlan20:dhcp "'
    grep -qx -- --args=rd.luks.uuid=1234 "$root/grubby"

    rm "$root/reports"
    echo '1: sss {}' >"$root/files/slots"
    : >"$root/files/wrong-key"
    check_failure bound-post onerror 'by Clevis does not work'
    has_lines "$root/files/slots" '1: sss {}'
    rm "$root/proc/cmdline"
}

kickstarts=()
for rendering; do
    ! is_new "$rendering/kernel-args" || check_initrd_network "$rendering"
    grep -q BOOTIF= "$rendering/kernel-args" || [ "$(grep -c device=bootif "$rendering/ks.cfg" || true)" = 0 ]
    # Most systems of the family get the same text, whose scripts have to run only once.
    made=kickstart-$(cat "$rendering"/{ks.cfg,encryption,params.json} | sha256sum | cut -c 1-16)-${rendering##*-}
    kickstarts+=("$made".{bios,efi})
    [ ! -e "$made.efi" ] || continue
    for section in pre post onerror; do
        sed -n "/^%$section/,/^%end/{/^%/!p}" "$rendering/ks.cfg" >$section
    done
    sh -n onerror
    for firmware in bios efi; do
        machine_for "$rendering" $firmware
        mkdir -p "$root"/{,mnt/sysroot/}etc/pki/ca-trust
        inside pre >&2
        inside post >&2
        check_end
        [ "$(cat "$root/commands" | grep -c ^wipefs || true)" = 0 ]
        # Each disk of a RAID needs a biosboot. Anaconda only warns of the second one, but ksvalidator fails on warnings.
        sed -i '/^part biosboot/{:more;n;/^part biosboot/{s/.*//;b more}}' "$root/tmp/muster/disks.ks"
        sed -e "/^%include.*sources/r $root/tmp/muster/sources.ks" -e "/^%include.*disks/r $root/tmp/muster/disks.ks" \
            -e '/^%include/d' "$rendering/ks.cfg" >"$made.$firmware"
    done
    for profile in "$root"/mnt/sysroot/etc/NetworkManager/system-connections/*; do check_connection "$profile"; done
    ! grep -q ' AAAA' "$rendering/params.json" || grep -rq --include=authorized_keys ' AAAA' "$root/mnt"
    [ ! -s "$rendering/encryption" ] || grep -qFf "$rendering/encryption" "$root/tmp/muster/disks.ks"

    [[ $rendering != *-own-sources ]] || check_own_sources
    ! grep -q muster_bind_volumes post || check_unlock
    if [[ $rendering = *-infiniband ]]; then
        check_ipoib "$root/mnt/sysroot"
        check_ipoib_profiles "$root/mnt/sysroot/etc/NetworkManager/system-connections"
    fi
    if grep -q '"keep":true' "$rendering/params.json"; then
        grep -qx 'ignoredisk --only-use=sda,sdb' "$made.efi"
        check_kept_disk pre mnt/sysroot
    fi
    if [[ $rendering = *-commands-in-hook ]]; then
        read_kickstart "$made.efi" >said
        has_lines said 'selinux 2' 'site http://packages.example.org/site direct'
    fi

    if [[ $rendering = *-install-interface ]] && grep -q primary "$rendering/params.json"; then
        # The installer's bond has given its MAC to both members.
        net=$root/sys/class/net
        mkdir -p "$net"/{bond0,nic{0,1}/{device,bonding_slave}}
        echo 52:54:00:00:00:01 | tee "$net"/{bond0,nic0,nic1}/address >"$net/nic0/bonding_slave/perm_hwaddr"
        echo 52:54:00:00:00:02 >"$net/nic1/bonding_slave/perm_hwaddr"
        inside post >&2
        has_lines "$root/mnt/sysroot/etc/NetworkManager/system-connections/uplink.nmconnection" primary=nic1
        rm -r "$net"
    fi

    if [[ $rendering = *-install-layout ]] && grep -q lvm "$rendering/params.json"; then
        # The disk is part of an array with a volume on it, and another disk has a group with the usual name.
        machine_for "$rendering" bios
        block=$root/sys/block
        mkdir -p "$block"/{nvme0n1/nvme0n1p1/{partition,holders/md127},md127/holders/dm-0/dm}
        echo old-root >"$block/md127/holders/dm-0/dm/name"
        printf '  /dev/nvme0n1p2 vg_m1_2\n  /dev/sdb3      vg_m1  \n' >"$root/files/volumes"
        check_stops cancelled pre
        rm "$root/files/cancelled"
        inside pre >&2
        rm -r "$block"/{nvme0n1/nvme0n1p1,md127}
        [ "$(grep -o '^dmsetup.*\|^mdadm --stop.*\|^wipefs.*' "$root/commands" | sed 's/.* //' | xargs)" = 'old-root /dev/md127 /dev/nvme0n1p1 /dev/nvme0n1' ]
        grep -q '^volgroup vg_m1_2 ' "$root/tmp/muster/disks.ks"
        # Anaconda of RHEL 10 logs the first text, and that of RHEL 9 the second.
        for text in 'Validation has been completed' 'Partitioning has been applied'; do
            echo "DBG ui.tui: $text: ValidationReport(error_messages=['Too small after $text'])" >"$root/tmp/anaconda.log"
            rm -f "$root/tmp/muster/failed"
            inside onerror >&2
            grep -q "Too small after $text" "$root/reports"
        done
        [ -e "$root/waits" ]
    fi

    if [[ $rendering = *-full || $rendering = *-mirror ]]; then
        cp "${BASH_SOURCE[0]%/*}/missing-package.txt" "$root/tmp/anaconda.log"
        echo 'INF Status code: 404 for http://ana:SECRET@example.org/repodata/repomd.xml' >"$root/tmp/packaging.log"
        check_causes onerror 'missing packages: htop' NonInteractiveError '404 for http://example.org/repodata'
        case $rendering in
            *-full) check_unreported seven-green-herons ;;
            *-mirror) grep -q '^mirror: .*http://packages.example.org/linux/' "$root/reports" ;;
        esac
        rm "$root"/tmp/{anaconda,packaging}.log
    fi

    if [[ $rendering = *-repositories ]]; then
        machine_for "$rendering" bios
        : >"$root/files/no-repository"
        check_failure pre onerror 'no repository at https://tools.example.org/rpm/9\.'
        [ ! -e "$root/tmp/muster/disks.ks" ]
    fi

    [[ $rendering = *-full ]] || continue
    machine_for "$rendering" bios
    udev sda ID_FS_TYPE=isw_raid_member
    mkdir -p "$root/sys/block/sda/holders/md126"
    check_failure pre onerror 'sda is a member of a firmware RAID'
    rm -r "$root/sys/block/sda/holders"
    [ "$(<"$root/commands")" = 'udevadm settle' ]
    machine_for "$rendering" bios
    mkdir -p "$root/tmp/muster/disks.ks"
    check_failure pre onerror 'could not be prepared'
    machine_for "$rendering" bios
    inside pre >&2
    mkdir "$root/mnt/sysroot/etc/sudoers.d/muster"
    check_failure post onerror 'could not be configured'
    rmdir "$root/mnt/sysroot/etc/sudoers.d/muster"
done

rendering=all
for syntax in $(<"$system/tests/syntax"); do
    new=()
    for kickstart in "${kickstarts[@]}"; do [ -e "$kickstart.$syntax" ] || new+=("$kickstart"); done
    [ ${#new[@]} = 0 ] || "$python/ksvalidator" -v "$syntax" "${new[@]}" >&2
    touch "${kickstarts[@]/%/.$syntax}"
done
echo "\`ksvalidator\` for $(sed 's/ / and /' "$system/tests/syntax"), \`nmcli\`, \`nm-initrd-generator\`"

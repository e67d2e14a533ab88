# shellcheck shell=bash disable=SC1091,SC2154 # checkers.sh sets cache, system and root.
# Gives each config to Ignition, and runs the install script on a mock machine.
tests=${BASH_SOURCE[0]%/*}
. "$tests/../../common/tests/checkers.sh"
os=${system##*/}
image=flatcar_production_image.bin.bz2

# A warning fails too: an unknown key is only a warning.
check_ignition() {
    is_new "$1" || return 0
    checker readers/trixie 'ignition-validate -' <"$1" >said 2>&1 || echo "$1 is not valid" >>said
    ! grep . said >&2
}

# unpack CONFIG: writes the files of a config into the folder `unpacked`.
unpack() {
    rm -rf unpacked
    jq -r '.storage.files[] | .path + " " + .contents.source' "$1" | while read -r path source; do
        mkdir -p "unpacked${path%/*}"
        base64 -d <<<"${source#*,}" >"unpacked$path"
    done
}

# Ignition merges the hooks and the user data, which has the last word.
check_merge() {
    # shellcheck disable=SC2016 # The inner shell expands these.
    unshare --mount --net sh -ec 'cd "$0"
        for folder in tmp run dev proc; do mount -t tmpfs none "$folder"; done
        mknod dev/urandom c 1 9
        : >proc/cmdline
        cat >tmp/config.ign
        IGNITION_CONFIG_FILE=/tmp/config.ign chroot . /usr/lib/dracut/modules.d/30ignition/ignition \
            -platform file -stage fetch -log-to-stdout -config-cache /tmp/merged >tmp/log || cat tmp/log >&2
        cat tmp/merged' "$cache/readers/trixie" <"$rendering/config.ign" >merged
    [ "$(jq -r '.storage.files[] | select(.path == "/etc/hostname").contents.source' merged)" = data:,tenant ]
    [ "$(jq '.passwd.users[] | select(.name == "core").sshAuthorizedKeys | length' merged)" = 2 ]
    [ "$(jq -r '.storage.filesystems[].label' merged)" = data ]
}

# live_os bios|efi: a fresh machine that has booted the live OS.
live_os() {
    local disk
    machine_for "$rendering" "$1"
    rm -rf "${root:?}/var"
    for disk in "$root"/sys/block/*; do
        mkdir -p "$disk/queue"
        echo 512 >"$disk/queue/logical_block_size"
    done
    head -c 4096 /dev/zero | "$root/bin/busybox" bzip2 >"$root/files/$image"
    [ ! -e "$root/usr/bin/jq" ] || return 0
    { echo /usr/bin/jq; ldd /usr/bin/jq | grep -o '/[^ ]*'; } | xargs cp -L --parents -t "$root"
    cat "$tests/live-os.sh" >>"$root/mocks"
    install "$tests/installer.sh" "$root/bin/flatcar-install"
    install "$tests/installer.sh" "$root/bin/coreos-installer"
}

check_installed() {
    inside "$rendering/install.sh" >&2
    [[ $(grep -c Bearer "$root/reports") = 1 && $(tail -n 1 "$root/reports") = *status=done ]]
    grep -q '^installer .* /dev/' "$root/commands"
    [[ $(tail -n 1 "$root/commands") = systemctl*reboot ]]
}

check_boot_entries() {
    local order=0002,0007,0001
    ! grep -q '"boot-order":"disk"' "$rendering/params.json" || order=0007,0001,0002
    [ "$(<"$root/order")" = "$order" ]
    [ "$(grep -o -e '--bootnum .*' -e --create "$root/commands" | xargs)" = '--bootnum 0007 --create' ]
}

# check_refused WORDS: the script reports these words, and neither writes to a disk nor reboots.
check_refused() {
    check_failure "$rendering/install.sh" /dev/null "$1"
    [ "$(<"$root/commands")" = 'udevadm settle' ]
}

# In the checks below, the target is nvme0n1, and sda is another disk.
check_disks() {
    local label=boot
    [ "$os" != flatcar ] || label=ROOT

    live_os bios
    udev nvme0n1 ID_FS_TYPE=isw_raid_member
    check_refused 'member of a firmware RAID'

    live_os bios
    disk sdb 2000398 serial=S4EVNX0N wwid=eui.5002538e40a1b2c3
    check_refused 'paths to a multipath disk'
    rm "$root/sys/block/sdb"

    live_os bios
    echo "NAME=\"/dev/sda3\" LABEL=\"$label\" PARTLABEL=\"\"" >"$root/files/labels"
    check_refused /dev/sda3

    # A reinstall, on a disk that is in a software RAID. Similar labels elsewhere do not matter.
    live_os bios
    printf 'NAME="/dev/%s" LABEL="%s" PARTLABEL="boot"\n' nvme0n1p3 "$label" sda1 "${label}2" >"$root/files/labels"
    mkdir -p "$root/sys/block/nvme0n1/holders/md127"
    check_installed
    grep -q '^mdadm --stop /dev/md127' "$root/commands"
    grep -q '^installer .* /dev/nvme0n1 ' "$root/commands"
    rm -r "$root/sys/block/nvme0n1/holders"

    for firmware in bios efi; do
        live_os $firmware
        echo 4096 >"$root/sys/block/nvme0n1/queue/logical_block_size"
        if [ "$os $firmware" = 'fedora-coreos efi' ]; then check_installed; else check_refused '4096-byte sectors'; fi
    done
}

check_failures() {
    live_os bios
    check_stops cancelled "$rendering/install.sh"

    live_os bios
    rm "$root/files/config.ign"
    check_refused 'no node sent config.ign: .*403'

    live_os bios
    jq '.ignition.config.merge = [{source: ("data:;base64," + ("{SECRET" | @base64))}]' \
        "$rendering/config.ign" >"$root/files/config.ign"
    check_refused 'not valid JSON'
    check_unreported SECRET

    live_os bios
    printf 'Error: Input/output error\nhttp://node/t/SECRET/config.ign\n' >"$root/files/error"
    check_failure "$rendering/install.sh" /dev/null 'Input/output error'
    check_unreported SECRET
    [[ $(tail -n 1 "$root/commands") = installer* ]]
}

check_flatcar_image() {
    local size
    live_os bios
    truncate -s 20 "$root/files/$image"
    check_refused 'is damaged'

    live_os bios
    size=$(<"$root/sys/block/nvme0n1/size")
    echo 7 >"$root/sys/block/nvme0n1/size"
    check_refused 'smaller than the image'
    echo "$size" >"$root/sys/block/nvme0n1/size"
}

check_full() {
    check_merge
    if [ "$os" = flatcar ]; then
        unpack "$rendering/config.ign"
        (cd unpacked/etc/systemd/network && LC_ALL=C && tail -n +1 -- *) | diff -u "$system/tests/networkd.txt" - >&2
        check_flatcar_image
    else
        grep -q 'append-karg=iommu=pt console=ttyS1,115200n8 --copy-network' "$root/commands"
        [ -s "$root/target/bond0.nmconnection" ]
    fi
    check_disks
    check_failures
}

check_own_sources() {
    unpack "$rendering/config.ign"
    check_certificate "$(find unpacked -name muster-1.pem)"
    has_lines unpacked/etc/systemd/system/docker.service.d/50-muster-proxy.conf EnvironmentFile=/etc/muster/proxy.env
    has_lines unpacked/etc/muster/proxy.env "https_proxy=http://$proxy_user:$proxy_password@proxy.example.org:3128" \
        no_proxy=localhost,127.0.0.1,::1,.example.net,198.51.100.0/24
    [ "$os" = flatcar ] || has_lines unpacked/etc/yum.repos.d/muster-tools.repo gpgcheck=1
    live_os bios
    check_stops early-fails "$rendering/install.sh"
}

check_infiniband() {
    unpack "$rendering/config.ign"
    if [ "$os" = flatcar ]; then
        check_ipoib unpacked networkd
        has_lines unpacked/etc/systemd/network/50-muster-ib0.800a.network Name=ibport0.800a
        check_networkd unpacked/etc/systemd/network
    else
        check_ipoib unpacked
        check_ipoib_profiles "$root/target"
    fi
}

for rendering; do
    check_ignition "$rendering/live.ign"
    check_ignition "$rendering/config.ign"
    if [[ $os = fedora-coreos && $rendering = *-install-interface ]]; then check_initrd_network "$rendering"; fi
    is_new "$rendering/install.sh" || [[ $rendering = *-full || $rendering = *-infiniband ]] || continue
    live_os efi
    check_installed
    check_boot_entries
    # The installed OS keeps the names of the NICs.
    if grep -q ifname=nic1 "$rendering/kernel-args"; then grep -q append-karg=ifname=nic1 "$root/commands"; fi
    for profile in "$root"/target/*.nmconnection; do check_connection "$profile"; done
    [[ $rendering != *-full ]] || check_full
    [[ $rendering != *-infiniband ]] || check_infiniband
    [[ $rendering != *-own-sources ]] || check_own_sources
done
if [ "$os" = flatcar ]; then echo "\`ignition-validate\`"; else echo "\`ignition-validate\`, \`nmcli\`"; fi

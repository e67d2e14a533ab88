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

echo 'again() { exit 1; }; . /files/choose-disk.sh' >choose-disk
machine_for "$1" bios
check_stops cancelled choose-disk

for rendering; do
    [[ $rendering != *-own-sources ]] || check_own_sources "$rendering"
    if [[ $rendering = *-trunk ]]; then
        check_rhel_network "$rendering" sysconfig
        check_rhel_network "$rendering" network-manager
    fi
    check_cloud_config "$rendering/user-data"
    is_new "$rendering/network-config" || continue
    as_json <"$rendering/network-config" | jq '{network: (.network // . // {version: 2})}' >netplan
    check_netplan netplan
done
echo '`cloud-init schema`, `netplan`, `cloud-init devel net-convert`, `nmcli`'

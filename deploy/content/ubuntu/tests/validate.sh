# Runs the early and late commands under BIOS and UEFI. cloud-init does not look below `autoinstall`, so it gets the part
# for the first boot by itself.
. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

check_cloud_config "$1/user-data"
for rendering; do
    is_new "$rendering"/{user-data,params.json} || continue
    # The installer writes its answers in the same way.
    "$python/python" -c 'import json, sys, yaml
answers = yaml.safe_load(sys.stdin)["autoinstall"]
yaml.dump(answers, open("answers.yaml", "w"), default_flow_style=False)
json.dump(answers, sys.stdout)' <"$rendering/user-data" >answers.json
    for stage in early late error; do jq -r ".\"$stage-commands\"[]" answers.json >$stage; done
    sh -n error
    for firmware in bios efi; do
        machine_for "$rendering" $firmware
        cp answers.yaml "$root/autoinstall.yaml"
        inside early >&2
        # curtin writes this file.
        mkdir -p "$root/target/etc/apt/apt.conf.d"
        jq -r '.apt.conf // ""' answers.json >"$root/target/etc/apt/apt.conf.d/94curtin-config"
        inside late >&2
        check_end
        grep -q 'path: /dev/' "$root/autoinstall.yaml"
        [ "$(grep -c ': MUSTER_[A-Z]' "$root/autoinstall.yaml" || true)" = 0 ]
    done
    [ ! -s "$rendering/passphrase" ] || cmp "$rendering/passphrase" "$root/run/muster/passphrase" >&2
    # Each action of the layout names only actions that exist.
    jq -e '.storage.config // [] | [.[] | .device, .volume, .volgroup, .devices[]? | values] - [.[].id] == []' answers.json >said
    jq -r '"#cloud-config", ."user-data"' answers.json >first-boot
    check_cloud_config first-boot
    for file in "$root"/target/etc/netplan/*; do check_netplan "$file"; done
    [[ $rendering != *-infiniband ]] || check_ipoib "$root/target" networkd

    if grep -q '"keep":true' "$rendering/params.json"; then
        if grep nvme0n1 "$root/autoinstall.yaml" | grep path: >&2; then false; fi
        check_kept_disk early target
    fi
    [[ $rendering != *-mirror ]] || check_causes error 'mirror: http://packages.example.org/linux'

    if [[ $rendering = *-own-sources ]]; then
        [ "$(jq -r '.apt.sources[].source, .updates' answers.json | xargs)" = 'deb https://tools.example.net/deb ./ all' ]
        for file in $(jq -r .apt.conf answers.json | grep -o '/run/[^"]*'); do [ -e "$root$file" ]; done
        if grep -r /run/ "$root/target/etc/apt" >&2; then false; fi
        check_apt_proxy "$root/target" 94curtin-config
        check_certificate "$root/target/usr/local/share/ca-certificates/muster-1.crt"
        machine_for "$rendering" bios
        check_stops early-fails early
        machine_for "$rendering" bios
        check_stops no-repository early
        grep -q 'no signed release' "$root/reports"
    fi

    [[ $rendering = *-full ]] || continue
    printf 'Jan 01 10:00:00 host subiquity_log.12[34]: %s\n' 'E: Unable to locate package htop' 'OSError: no room' >"$root/files/journal"
    check_causes error 'Unable to locate package htop' 'OSError: no room'
    install -D "${BASH_SOURCE[0]%/*}/curtin-failure.txt" "$root/var/log/installer/curtin-install.log"
    check_causes error 'mkfs.ext4: Input/output error' 'http://mirror.example.org/pool/a.deb'
    check_unreported seven-green-herons
    rm "$root/var/log/installer/curtin-install.log"
    machine_for "$rendering" bios
    udev sda ID_FS_TYPE=ddf_raid_member
    check_failure early error 'sda is a member of a firmware RAID'
    machine_for "$rendering" bios
    check_stops cancelled early
    machine_for "$rendering" bios
    : >"$root/files/no-router"
    check_failure early error 'default route'
    machine_for "$rendering" bios
    echo E:ID_SERIAL=TWIN | tee "$root"/run/udev/data/b8:{sda,nvme0n1} >said
    check_failure early error 'cannot tell nvme0n1 sda apart'
done
echo 'only in part: `cloud-init schema` for the first boot, and `netplan`; no checker has read the other answers'

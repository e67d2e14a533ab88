#!/usr/bin/env bash
# Installs the package of the last release in clean Debian containers with systemd, and creates a cluster of three with
# the commands of docs/start/install.md. Upgrades one node with the current package and the others with the playbook.
# Then boots a machine, disturbs the restarts of a node and removes it. Last, installs another cluster with the playbook.
# Needs root, debootstrap, systemd-nspawn, the cgroups of systemd, Ansible and QEMU.
#
#   test-package.sh OLD NEW                 the binaries of both versions
#   test-package.sh --unfinalized OLD NEW   a cluster of the old version must be finalized before its upgrade
#   test-package.sh --alone NEW AGENT       only this version: installs two rooms and a witness, and removes a node
#   test-package.sh --rpm NEW AGENT         installs, upgrades and removes the RPM, with Debian's `rpm`
#   test-package.sh --published DIR         installs the .deb among the files of a release, and boots a machine
#
# Everything is in namespaces that end with this script.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster

prepare() {
    "$here/clean-debian.sh"
    work=$(mktemp -d -p "${TMPDIR:-/var/tmp}" muster-package.XXXXXX)
    trap 'clear_up' EXIT
}

# isolated ARGUMENT…: runs this script again, in namespaces of its own.
isolated() { unshare --mount --net --pid --fork --kill-child --mount-proc "${BASH_SOURCE[0]}" "$@"; }

# build_both OLD NEW: makes a package of each binary.
build_both() {
    old=$(version "$1") new=$(version "$2")
    "$here/../../deploy/deb/build.sh" "$1" "$work/old" --fast --deb-version "$old-1" >/dev/null
    "$here/../../deploy/deb/build.sh" "$2" "$work/new" --fast --deb-version "$new-1" >/dev/null
}

outside() {
    prepare
    "$here/boot-payload.sh"
    build_both "$1" "$2"
    isolated --inside "$work" "$old" "$new"
}

outside_unfinalized() {
    prepare
    build_both "$1" "$2"
    isolated --inside-unfinalized "$work" "$old" "$new"
}

outside_alone() {
    prepare
    MUSTER_AGENT=$2 "$here/../../deploy/deb/build.sh" "$1" "$work/new" --fast >/dev/null
    isolated --inside-alone "$work"
}

outside_rpm() {
    prepare
    local release deb
    deb=$(MUSTER_AGENT=$2 "$here/../../deploy/deb/build.sh" "$1" "$work/new" --fast)
    for release in 1 2; do
        RPM_RELEASE=$release RPM_PAYLOAD=w1.gzdio "$here/../../deploy/rpm/build.sh" "$deb" "$work/rpm-$release" >/dev/null
    done
    isolated --inside-rpm "$work"
}

outside_published() {
    prepare
    "$here/boot-payload.sh"
    install -D -m 644 -t "$work/new" "$1"/muster_*.deb
    install "$1"/muster-[0-9]*-linux "$work/published"
    isolated --inside-published "$work"
}

version() { "$1" --version | cut -d ' ' -f 2; }

# Prints the cgroup mounts in which systemd tracks services: cgroup2, and the v1 hierarchy `name=systemd` if it exists.
hierarchies() { awk '$3 == "cgroup2" || $4 ~ /name=systemd/ { print $2 }' /proc/mounts; }

clear_up() {
    local base
    for base in $(hierarchies); do
        [ ! -d "$base/${work##*/}" ] || find "$base/${work##*/}" -depth -type d -exec rmdir {} +
    done
    rm -rf "$work"
}

say() { echo "package: $*"; }
fail() {
    echo "package: FAILED: $*" >&2
    tail -n 20 "$work"/node*/console "$work/said" >&2 || true
    exit 1
}
equal() { [ "$2" = "$3" ] || fail "$1 is \`$2\`, not \`$3\`"; }

# until_so WHAT COMMAND…: waits until the command succeeds.
until_so() {
    local what=$1 tries=0
    shift
    until "$@" >/dev/null 2>&1; do
        tries=$((tries + 1))
        [ $tries -lt 300 ] || fail "$what did not come about"
        sleep 0.2
    done
}

# on NODE COMMAND: runs a shell's command line as root there.
on() {
    nsenter --target "${leader[$1]}" --mount --uts --ipc --net --pid -- \
        env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 bash -c "cd && $2"
}

# unpack NODE old|new: makes a root for a node and puts that package into it.
unpack() {
    mkdir -p "$work/$1"/{upper,work,root}
    mount -t overlay overlay -o "lowerdir=$cache/clean-root/root,upperdir=$work/$1/upper,workdir=$work/$1/work" \
        "$work/$1/root"
    cp "$work/$2"/*.deb "$work/$1/root/root/"
    echo "$1" >"$work/$1/root/etc/hostname"
}

# up NODE PROCESS: whether systemd runs in the container. PROCESS is its nspawn, whose first children are only helpers.
up() {
    # The file has no final newline, so `read` fails.
    read -r "leader[$1]" <"/proc/$2/task/$2/children" || true
    [ "${leader[$1]}" ] && on "$1" 'test -S /run/systemd/private'
}

# start NODE ADDRESS: boots it beside the others.
start() {
    local base
    (
        for base in $(hierarchies); do
            mkdir -p "$base/${work##*/}/$1"
            echo $BASHPID >"$base/${work##*/}/$1/cgroup.procs"
        done
        exec systemd-nspawn --quiet --register=no --keep-unit --boot --directory "$work/$1/root" \
            --machine "$1" --network-bridge=lan --console=pipe </dev/null >"$work/$1/console" 2>&1
    ) &
    local nspawn=$!
    until_so "the start of $1" up "$1" $nspawn
    on "$1" "ip address add $2/24 dev host0 && ip link set host0 up"
    on "$1" 'systemctl is-system-running --wait' >/dev/null || true
}

# documented BLOCK [PAGE]: prints the commands of that code block of a page, by default of install.md.
documented() {
    awk -v wanted="$1" '/^```/ { if (within) exit; block++; within = block == 2 * wanted - 1; next }
        within' "$here/../../docs/${2:-start/install.md}"
}

ready() { on "$1" 'muster cluster status >/dev/null'; }
voters() { on "$1" 'MUSTER_CONTEXT=local muster cluster status -o json' | grep -cE '"role": "(leader|voter)"'; }
pid() { on "$1" 'systemctl show --property MainPID --value muster'; }
property() { on "$1" "systemctl show --property $2 --value muster"; }

# follow NODE BLOCK: runs the commands of a code block of the documentation on the node, in one shell.
follow() {
    local commands
    commands=$(documented "$2")
    say "$1: ${commands//$'\n'/; }"
    on "$1" "set -e; ${export_before:-}$commands" >"$work/said" 2>&1 </dev/null || fail "$commands"
}

# install_fails SETTINGS REASON: checks that installing on node2 with these invalid settings fails and prints REASON.
install_fails() {
    ! on node2 "$1 apt-get install ./muster_*.deb" >"$work/said" 2>&1 </dev/null || fail "the install succeeds with $1"
    grep -q "$2" "$work/said" || fail "no reason is given for $1"
}

check_files() {
    equal "/etc/muster" "$(on "$1" 'stat -c %a:%U:%G /etc/muster')" 750:root:muster
    equal "muster.env" "$(on "$1" 'stat -c %a:%U:%G /etc/muster/muster.env')" 644:root:root
    equal "the unit" "$(on "$1" 'systemctl is-enabled muster; systemctl is-active muster')" $'enabled\nactive'
    equal "/var/lib/muster" "$(on "$1" 'stat -c %a:%U:%G /var/lib/muster')" 700:muster:muster
    equal "/usr/bin/muster" "$(on "$1" 'stat -c %a:%U:%G /usr/bin/muster')" 755:root:root
    equal "the agent" "$(on "$1" '/usr/lib/muster/muster-agent --version' | cut -d ' ' -f 1)" muster-agent
    on "$1" 'test -e /usr/lib/ipxe/snponly.efi' || fail "there are no loaders"
    on "$1" 'systemd-analyze verify muster.service' || fail "the unit is not right"
    on "$1" 'systemd-analyze security --offline=true --threshold=22 muster.service >/dev/null' ||
        fail "the unit lets the service do more than before"
}

check_help() {
    local file
    for file in bash-completion/completions/muster zsh/vendor-completions/_muster \
        fish/vendor_completions.d/muster.fish man/man1/muster{,-login,-machines-list}.1.gz \
        doc/muster/docs/{README,operate/backup,guides/bmc/power}.md \
        doc/muster/html/{index,guides/bmc/power}.html; do
        equal "$file" "$(on "$1" "stat -c %a:%U:%G /usr/share/$file")" 644:root:root
    done
    equal "the completion of nodes" "$(on "$1" '. /usr/share/bash-completion/completions/muster
        COMP_LINE="muster nodes get n" COMP_POINT=18 _muster muster n
        echo "${COMPREPLY[*]}"')" "node1 node2 node3"
    say "completion, man pages and the manual are installed"
}

# log_in_elsewhere NODE: gives root a current context that does not work.
log_in_elsewhere() {
    on "$1" 'mkdir -p .config/muster && cat >.config/muster/contexts.yaml' <<'CONTEXTS'
current: elsewhere
contexts: {elsewhere: {endpoints: ["https://127.0.0.1:1"], token: none}}
CONTEXTS
}

check_process() {
    local status
    status=$(on "$1" "cat /proc/$(pid "$1")/status")
    equal "the user" "$(on "$1" "stat -c %U /proc/$(pid "$1")")" muster
    # To bind ports below 1024, and to send raw packets.
    equal "capabilities" "$(awk '/^Cap(Eff|Bnd)/ { print $2 }' <<<"$status" | uniq)" 0000000000003400
    equal "NoNewPrivs" "$(awk '/^NoNewPrivs/ { print $2 }' <<<"$status")" 1
    equal "the filter of system calls" "$(awk '/^Seccomp:/ { print $2 }' <<<"$status")" 2
}

make_network() {
    declare -gA leader
    mount --make-rprivate /
    # nspawn keeps notes there.
    mount -t tmpfs tmpfs /run
    ip link set lo up
    ip link add lan type bridge
    ip link set lan up
    # The playbook is run from this address.
    ip address add 192.0.2.1/24 dev lan
}

# start_nodes old|new NUMBER…: boots a clean Debian for each number, with that package in the home of root.
start_nodes() {
    local number
    for number in "${@:2}"; do
        unpack "node$number" "$1"
        start "node$number" "192.0.2.1$number"
    done
}

inside_published() {
    make_network
    start_nodes new 1 2 3
    follow node1 1
    follow node2 2
    follow node3 2
    until_so "a cluster of three voters" eval "[ \$(voters node1) = 3 ]"
    check_files node1
    check_process node1
    check_help node1
    # The suites have run on the published binary, so they say nothing about a package with another one.
    cmp "$work/published" "$work/node1/root/usr/bin/muster" || fail "the package does not have the published binary"
    say "the package installs a cluster, with the published binary"
    boot
}

inside_alone() {
    make_network
    start_nodes new 1 2 3
    export_before='export MUSTER_ROOM=a; ' follow node1 1
    check_files node1
    check_process node1
    ready node1 || fail "the node does not serve"
    add_room_and_witness
    late_quorum node1
    purge node1
}

# add_room_and_witness: node2 joins in the second room, and node3 as the witness.
add_room_and_witness() {
    export_before='export MUSTER_ROOM=b; ' follow node2 2
    export_before='export MUSTER_WITNESS=true; ' follow node3 2
    check_files node3
    until_so "a cluster of three voters" eval "[ \$(voters node1) = 3 ]"
    equal "the place of node1" "$(place node1)" '"room":"a"'
    equal "the place of node2" "$(place node2)" '"room":"b"'
    equal "the place of node3" "$(place node3)" '"witness":true'
    say "two rooms and a witness are installed"
}

# place NODE: prints the room of the node, and whether it is a witness, as the cluster has stored them.
place() { on node1 "muster nodes get $1 -o json" | grep -E '"(room|witness)":' | tr -d ' ,'; }

# late_quorum NODE: after an upgrade, the package waits for a time, however quickly the node says that it has no quorum.
# A stand-in for `muster` says so 300 times, and one for `sleep` returns at once.
late_quorum() {
    on "$1" 'mkdir stand-ins && ln -s /bin/true stand-ins/sleep && cat >stand-ins/muster && chmod +x stand-ins/muster' <<'MUSTER'
#!/bin/sh
echo >>/root/tries
[ "$(wc -l </root/tries)" -gt 300 ]
MUSTER
    on "$1" 'printf "/var/lib/muster/muster.sock\nready\n" >/run/muster-upgrade
        PATH=/root/stand-ins:$PATH /var/lib/dpkg/info/muster.postinst abort-upgrade' >"$work/said" 2>&1 </dev/null ||
        fail "the package gives up early on a node without a quorum"
    equal "how often the node was asked" "$(on "$1" 'wc -l <tries')" 301
    say "the package waits for a late quorum"
}

# start_with_rpm NODE ADDRESS: boots a node that has this host's `rpm`, and both releases of the RPM.
start_with_rpm() {
    local root=$work/$1/root libraries
    unpack "$1" new
    mapfile -t libraries < <(ldd /usr/bin/rpm | awk '$2 == "=>" { print $3 }')
    cp --parents --recursive --dereference --no-clobber -t "$root" /usr/bin/rpm /usr/lib/rpm "${libraries[@]}"
    cp "$work"/rpm-1/*.rpm "$root/root/1.rpm"
    cp "$work"/rpm-2/*.rpm "$root/root/2.rpm"
    start "$1" "$2"
    on "$1" 'apt-get install ipxe' >/dev/null
}

# by_rpm NODE SETTINGS ARGUMENTS: rpm's database knows none of Debian's packages, so it cannot check dependencies.
by_rpm() { on "$1" "$2 rpm --nodeps $3" >"$work/said" 2>&1 </dev/null; }

inside_rpm() {
    make_network
    local node token before
    for node in 1 2 3; do start_with_rpm "node$node" "192.0.2.1$node"; done
    by_rpm node1 MUSTER_FOUND=true '--install 1.rpm' || fail "installing the RPM"
    for node in node2 node3; do
        token=$(on node1 'muster cluster join-token')
        by_rpm $node "MUSTER_JOIN=192.0.2.11:8093 MUSTER_JOIN_TOKEN=$token" '--install 1.rpm' || fail "joining"
    done
    until_so "a cluster of three voters" eval "[ \$(voters node1) = 3 ]"
    check_files node1
    check_process node1
    on node1 'rpm --verify --nodeps muster && test -e /usr/share/muster/ansible/install.yml' || fail "the files differ"
    say "the RPM installs a cluster"

    before=$(pid node1)
    on node2 'muster cluster drain node2' >/dev/null
    ! by_rpm node1 '' '--upgrade 2.rpm' || fail "two nodes drain at once"
    equal "the release after a refused upgrade" "$(on node1 "rpm -q --qf '%{RELEASE}' muster") $(pid node1)" "1 $before"
    on node2 'systemctl restart muster'
    until_so "node2's return" on node1 'muster cluster upgrade check'
    by_rpm node1 '' '--upgrade 2.rpm' || fail "the upgrade"
    ready node1 || fail "the upgraded node is not ready"
    [[ $(on node1 "journalctl --unit muster _PID=$before") == *'this node is drained'* ]] || fail "it was not drained"
    check_files node1
    say "an upgrade waits for its turn, drains the node and starts it again"

    by_rpm node1 '' '--erase muster' || fail "removing the RPM"
    on node1 '! systemctl is-active muster && test ! -e /usr/bin/muster -a -e /var/lib/muster/ca.pem' >/dev/null ||
        fail "too much or too little was removed"
    say "a node is removed, and its data kept"
}

inside() {
    make_network
    unpack bare old
    chroot "$work/bare/root" sh -c 'apt-get install /root/muster_*.deb' >"$work/said" 2>&1 </dev/null ||
        fail "it cannot be installed where nothing runs"
    say "installs where no systemd runs"

    local node
    start_nodes old 1 2 3
    follow node1 1
    check_files node1
    equal "whether node1 would found again" "$(on node1 'grep -c ^MUSTER_FOUND /etc/muster/muster.env || true')" 0
    install_fails 'MUSTER_FOUND=true MUSTER_JOIN=192.0.2.11:8093' 'set either'
    install_fails 'MUSTER_JOIN=192.0.2.11:8093' 'MUSTER_JOIN needs MUSTER_JOIN_TOKEN'
    install_fails 'MUSTER_FOUND=true MUSTER_ADVERTISE=nowhere' 'the node did not start'
    export_before='export MUSTER_ADVERTISE=192.0.2.12 MUSTER_WITNESS=false; ' follow node2 2
    follow node3 2
    equal "what node2 was told" "$(on node2 'grep -v ^# /etc/muster/muster.env | grep . | sort')" \
        $'MUSTER_ADVERTISE=192.0.2.12\nMUSTER_JOIN=192.0.2.11:8093\nMUSTER_JOIN_TOKEN_FILE=/etc/muster/join-token\nMUSTER_WITNESS=false'
    equal "the join token" "$(on node2 'stat -c %a:%U:%G /etc/muster/join-token')" 640:root:muster
    until_so "a cluster of three voters" eval "[ \$(voters node1) = 3 ]"
    for node in 1 2 3; do check_process "node$node"; done
    say "three nodes, with the capabilities of the unit alone"

    upgrade
    check_help node1
    # The package and the playbook must talk to the node on each host all the same.
    for node in 1 2 3; do log_in_elsewhere "node$node"; done
    ! ready node1 2>/dev/null || fail "the context of root is not used"
    take node1 || fail "an upgrade while root has a context"
    play
    for node in 1 2 3; do on "node$node" 'muster context remove elsewhere' >/dev/null; done
    boot
    hang
    restarts
    scheduled_backups
    purge node3
    ready node1 || fail "the others do not go on"
    install_by_playbook
}

# take NODE [SETTING]: upgrades the node with the new package.
take() { on "$1" "${2:-} dpkg --install new.deb" >"$work/said" 2>&1 </dev/null; }

upgrade() {
    local before
    cp "$work/new"/*.deb "$work/node1/root/root/new.deb"
    before=$(pid node1)
    on node2 'muster cluster drain node2' >/dev/null
    ! take node1 || fail "two nodes drain at once"
    grep -q 'node `node2` is draining' "$work/said" || fail "no reason is given"
    equal "the process after a refused upgrade" "$(pid node1)" "$before"
    ready node1 || fail "a node whose upgrade is refused does not serve"
    say "an upgrade is refused while another node drains"

    take node1 MUSTER_UPGRADE_UNDRAINED=1 || fail "it is refused in spite of the setting"
    ready node1 || fail "the upgraded node is not ready"
    on node2 'systemctl restart muster'
    until_so "node2's return" ready node2
    say "and done all the same when it is told to"

    until_so "the lead of node1" on node1 'muster cluster transfer node1'
    before=$(pid node1)
    take node1 || fail "the upgrade"
    ready node1 || fail "the upgraded node is not ready"
    [ "$(pid node1)" != "$before" ] || fail "the old process still runs"
    equal "files about which dpkg would ask" "$(on node1 "dpkg-query -W -f '\${Conffiles}' muster")" ""
    equal "the version" "$(on node1 "dpkg-query -W -f '\${Version}' muster")" "$new-1"
    [[ $(on node1 "journalctl --unit muster _PID=$before") == *'this node is drained'* ]] || fail "it was not drained"
    on node1 'test ! -e /run/muster-upgrade' || fail "a note is left"
    say "the leader is drained, stopped, replaced and started"

    ! on node1 /usr/share/muster/debian.sh >"$work/said" 2>&1 </dev/null || fail "an image is made without tools"
    grep -q 'apt install debootstrap dosfstools mtools grub-common' "$work/said" ||
        fail "it is not said what makes images"
    say "what installs machines is there, and says what it needs"
}

# inside_unfinalized: the old version runs on the data of the version before it, and two more nodes join.
inside_unfinalized() {
    local before
    make_network
    start_nodes old 1 2 3
    inventory 1 2 3
    cp "$work/new"/*.deb "$work/node1/root/root/new.deb"
    on node1 'apt-get install ./muster_*.deb' >"$work/said" 2>&1 </dev/null || fail "installing the old package"
    on node1 'tar -xz -C /var/lib/muster --strip-components 1 data && chown -R muster: /var/lib/muster
        echo MUSTER_ADVERTISE=192.0.2.11 >>/etc/muster/muster.env && systemctl enable --now muster' \
        <"$here/../../node/tests/program/offered/0.7.0/stored.tar.gz" >"$work/said" 2>&1 || fail "starting on old data"
    until_so "the start on old data" ready node1
    dpkg-deb --control "$work/new"/*.deb "$work/node1/root/root/control"
    on node1 'control/preinst upgrade' >"$work/said" 2>&1 || fail "the only member of a cluster is refused"
    follow node2 2
    follow node3 2
    until_so "a cluster of three voters" eval "[ \$(voters node1) = 3 ]"

    until_so "a node's turn" on node1 'muster cluster upgrade check'
    before=$(pid node1)
    ! playbook upgrade || fail "the playbook upgrades a cluster that is not finalized"
    must_finalize "the playbook"
    equal "the process after the playbook's refusal" "$(pid node1)" "$before"
    ! take node1 || fail "the package upgrades a cluster that is not finalized"
    [ "$(pid node1)" != "$before" ] || fail "the old prerm has not stopped the node"
    must_finalize "the package"
    on node1 'test ! -e /run/muster-upgrade' || fail "a note is left"
    say "the playbook and the package refuse a cluster that is not finalized, and it goes on serving"

    until_so "the end of the last upgrade" on node1 'muster cluster finalize'
    until_so "a node's turn" on node1 "muster cluster upgrade check --to $new"
    take node1 || fail "the upgrade after finalize"
    equal "the version" "$(on node1 'muster --version')" "muster $new"
    ready node1 || fail "the upgraded node is not ready"
    say "after finalize, the package upgrades the node"
}

# must_finalize WHO: checks that a refusal has named the command, and that the old version serves undrained on all nodes.
must_finalize() {
    local status
    grep -q 'muster cluster finalize' "$work/said" || fail "$1 does not name the command"
    equal "the package after $1 has refused" "$(on node1 "dpkg-query -W -f '\${Version} \${Status}' muster")" \
        "$old-1 install ok installed"
    status=$(on node1 'muster cluster status -o json') || fail "node1 does not serve after $1 has refused"
    equal "the old nodes after $1 has refused" "$(grep -c "\"version\": \"$old\"" <<<"$status")" 3
    equal "the undrained nodes after $1 has refused" "$(grep -c '"draining": false' <<<"$status")" 3
}

# playbook NAME [FLAG]: runs a playbook as the new package has it, in the directory of that package.
playbook() (
    cd "$work/new"
    [ -d files ] || dpkg-deb --extract ./*.deb files
    HOME=$work ANSIBLE_HOST_KEY_CHECKING=false ANSIBLE_PRIVATE_KEY_FILE=$work/node1/root/root/.ssh/id_ed25519 \
        ansible-playbook --inventory "$work/hosts" "files/usr/share/muster/ansible/$1.yml" --user root \
        "${@:2}" --extra-vars "version=v$new package=$(echo ./*.deb)" >"$work/said" 2>&1 </dev/null
)

# inventory NUMBER…: writes the inventory for the playbooks. Each node has the name of its host.
inventory() {
    local node
    {
        echo '[muster]'
        for node; do
            echo "node$node ansible_host=192.0.2.1$node"
        done
    } >"$work/hosts"
}

install_by_playbook() {
    local node
    start_nodes new 4 5 6
    inventory 4 5 6
    playbook install --check || fail "the install playbook with --check"
    ! playbook install --limit node5 || fail "the install playbook creates a cluster without seeing all hosts"
    playbook install || fail "the install playbook"
    until_so "a cluster of three voters" eval "[ \$(voters node6) = 3 ]"
    for node in 4 5 6; do check_files "node$node"; done
    equal "whether node4 would found again" "$(on node4 'grep -c ^MUSTER_FOUND /etc/muster/muster.env || true')" 0
    playbook install || fail "the second run of the install playbook"
    equal "the hosts that its second run leaves alone" "$(grep -c 'changed=0 ' "$work/said")" 3
    say "the playbook installs a cluster, and does nothing when it is run again"
}

# play: runs the upgrade playbook.
play() {
    inventory 1 2 3
    playbook upgrade --check || fail "the playbook with --check"
    equal "the version after --check" "$(on node2 "dpkg-query -W -f '\${Version}' muster")" "$old-1"
    # The second run must change nothing.
    for _ in first second; do
        playbook upgrade || fail "the playbook"
        until_so "a cluster of three voters" eval "[ \$(voters node1) = 3 ]"
        equal "versions" "$(on node1 "muster --context local cluster status -o json" |
            grep -o '"version": "[^"]*"' | sort | uniq -c | xargs)" \
            "3 version: $new"
    done
    grep -q 'changed=0 ' "$work/said" || fail "the playbook changes something when all is done"
    say "the playbook upgrades the others, and does nothing when it is run again"
}

# boot: a machine boots from the nodes, shows a file that they rendered, and reports.
boot() {
    install -m 644 -t "$work/node1/root/root" "$cache/payload"/{vmlinuz,initrd.img}
    cat >"$work/node1/root/root/site.yaml" <<'SITE'
{kind: subnet, name: lan, cidr: 192.0.2.0/24, pools: [192.0.2.100-192.0.2.199], router_advertisement: true}
---
{kind: template, name: hello, contents: "hello {{ machine.name }}"}
---
kind: bootenv
name: lab
kernel: lab/vmlinuz
initrds: [lab/initrd.img]
kernel_args: no_timer_check console=ttyS0 lab.report={{ machine.url }}/report
files: [{path: hello.cfg, template: hello}]
---
{kind: machine, name: m1, macs: ["52:54:00:00:00:50"], bootenv: lab}
SITE
    on node1 'for file in vmlinuz initrd.img; do muster artifacts upload $file --path lab/$file; done
        muster apply -f site.yaml' >"$work/said" 2>&1 </dev/null || fail "describing a machine"
    ip tuntap add dev machine mode tap
    ip link set machine master lan up
    # It switches itself off at the end.
    timeout 600 qemu-system-x86_64 -accel "${MUSTER_ACCEL:-tcg}" -m 512 -display none -monitor none -serial stdio \
        -no-reboot -nodefaults -machine pc,graphics=off -netdev tap,id=net,ifname=machine,script=no,downscript=no \
        -device virtio-net-pci,netdev=net,mac=52:54:00:00:00:50 </dev/null >"$work/said" 2>&1 || fail "a machine"
    grep -q 'MUSTER-PAYLOAD hello m1' "$work/said" && grep -q MUSTER-REPORTED "$work/said" ||
        fail "a machine does not boot"
    say "a machine boots"
}

hang() {
    on node3 'mkdir /etc/systemd/system/muster.service.d
        printf "[Service]\nWatchdogSec=5\n" >/etc/systemd/system/muster.service.d/watchdog.conf
        systemctl daemon-reload && systemctl restart muster'
    until_so "node3's return" ready node3
    equal "restarts of a node that is well" "$(property node3 NRestarts)" 0
    on node3 'systemctl kill --kill-whom=main --signal=STOP muster'
    until_so "a restart by the watchdog" eval '[ "$(property node3 NRestarts)" = 1 ]'
    until_so "the return of a node that hung" ready node3
    say "the watchdog restarts a node that hangs"
}

# crash NODE WHEN: kills the node, and waits until systemd has brought it back.
crash() {
    local before
    before=$(pid "$1")
    on "$1" 'systemctl kill --kill-whom=main --signal=KILL muster'
    until_so "the restart $2" eval "[ \$(pid $1) != $before ] && ready $1"
}

# holder: prints the nodes that have the virtual IP.
holder() {
    local node
    for node in node1 node2 node3; do
        [[ $(on $node 'ip -4 address') != *' 192.0.2.10/'* ]] || echo $node
    done
}

# restarts: node3 has no MUSTER_ADVERTISE, and comes back whatever has happened to the addresses of its host.
restarts() {
    local node
    on node1 "muster settings patch cluster -p 'service_addresses: [192.0.2.10/24]'" >/dev/null
    for node in node1 node2; do on $node 'systemctl stop muster'; done
    until_so "the virtual IP on node3" eval '[ "$(holder)" = node3 ]'
    for node in node1 node2; do on $node 'systemctl start muster'; done
    until_so "a quorum" ready node3
    equal "the holder of the virtual IP" "$(holder)" node3
    crash node3 "with the virtual IP"

    on node3 'ip link add docker0 type bridge && ip address add 172.17.0.1/16 dev docker0 && ip link set docker0 up'
    crash node3 "with docker0"

    on node3 'systemctl stop muster && ip -4 address flush dev host0 && systemctl start --no-block muster'
    until_so "the wait for the address" eval '[[ $(property node3 StatusText) == *"waits for its address"* ]]'
    on node3 'ip address add 192.0.2.13/24 dev host0'
    until_so "the start with a late address" ready node3
    say "a member restarts with the virtual IP, with docker0, and when its address comes late"
}

# scheduled_backups: the commands of docs/operate/backup.md work within the limits of the unit.
scheduled_backups() {
    local commands
    commands=$(documented 2 operate/backup.md)
    on node3 "set -e; echo 'a long passphrase' >/etc/muster/backup-passphrase
        echo MUSTER_BACKUP_EVERY=5s >>/etc/muster/muster.env
        $commands" >"$work/said" 2>&1 </dev/null || fail "$commands"
    until_so "a scheduled backup" on node3 'muster backup --check "$(ls /var/backups/muster/muster-*.tar | tail -n 1)"'
    say "scheduled backups are made"
}

purge() {
    on "$1" 'apt-get purge muster' >"$work/said" 2>&1 </dev/null || fail "purge"
    on "$1" 'test -d /var/lib/muster/log -o -d /var/lib/muster/state && test ! -e /etc/muster/muster.env' ||
        fail "purge removed too much, or too little"
    say "a node is removed, and its data kept"
}

case $1 in
    --inside) work=$2 old=$3 new=$4; inside ;;
    --inside-unfinalized) work=$2 old=$3 new=$4; inside_unfinalized ;;
    --inside-alone) work=$2; inside_alone ;;
    --inside-rpm) work=$2; inside_rpm ;;
    --inside-published) work=$2; inside_published ;;
    --published) outside_published "$2" ;;
    --unfinalized) outside_unfinalized "$2" "$3" ;;
    --rpm) outside_rpm "$2" "$3" ;;
    --alone) outside_alone "$2" "$3" ;;
    *) outside "$1" "$2" ;;
esac

#!/usr/bin/env bash
# A machine for Kubernetes: Debian with systemd as process 1, in namespaces of its own. Needs root.
#
#   kubernetes-machine.sh make DIR NAMESPACE BRIDGE ADDRESS/LENGTH ROUTER MAC
#   kubernetes-machine.sh add-nic DIR BRIDGE ADDRESS/LENGTH    gives it a second NIC from its next boot on
#   kubernetes-machine.sh boot DIR            boots it from its disk, and returns when systemd has started all units
#   kubernetes-machine.sh is-on DIR           fails unless it runs
#   kubernetes-machine.sh run DIR COMMAND…    runs a command in it, as root
#   kubernetes-machine.sh kill DIR            cuts its power; only DIR is left of it
#   kubernetes-machine.sh wipe DIR            cuts its power, and leaves its disk as after a new install
#
# The last part of DIR is its host name, and the name of its port on BRIDGE in the network namespace NAMESPACE.
# kubernetes-root.sh and kubernetes-programs.sh must have run, unless MACHINE_SYSTEM names another root, and
# MACHINE_PROGRAMS another folder for /opt/lab.
#
# It shares the kernel with the host, and must not change it. A kubelet would: so /proc/sys and /sys are read-only,
# apart from what belongs to its own network.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster
system=${MACHINE_SYSTEM:-$cache/kubernetes-root/root}
programs=${MACHINE_PROGRAMS:-$cache/kubernetes}
path_inside=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# What a kubelet writes unless it finds it. It gets plain files with these values.
kubelet_wants=(vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000)
# Overlays and devices cannot be made on the overlay that is its root.
plain_folders=(var/lib/containerd var/lib/kubelet)
# How long booting, and the end of all processes, may take on a busy host.
patience_secs=120

fail() {
    echo "$(basename "$0"): $*" >&2
    exit 1
}

# wait_for WHAT COMMAND…
wait_for() {
    local what=$1 deadline=$((SECONDS + patience_secs))
    shift
    until "$@"; do
        [ $SECONDS -lt $deadline ] || fail "waited $patience_secs s for $what; see $dir/console"
        sleep 0.1
    done
}

make_machine() {
    [ $# -eq 5 ] || fail "make needs DIR NAMESPACE BRIDGE ADDRESS/LENGTH ROUTER MAC"
    [ ! -e "$dir/cable" ] || fail "$dir is a machine already"
    mkdir -p "$dir"
    echo "$*" >"$dir/cable"
    cat /proc/sys/kernel/random/uuid >"$dir/uuid"
    make_disk
}

make_disk() {
    mkdir -p "$dir/disk/upper/etc"
    echo "$name" >"$dir/disk/upper/etc/hostname"
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$name" >"$dir/disk/upper/etc/hosts"
    tr -d - </proc/sys/kernel/random/uuid >"$dir/disk/upper/etc/machine-id"
    # CoreDNS does not start without a server to ask.
    echo "nameserver $(cut -d ' ' -f 4 "$dir/cable")" >"$dir/disk/upper/etc/resolv.conf"
}

# Each boot gets a new network, because a power cut also takes away addresses, routes and rules.
plug_in() {
    local namespace bridge address router mac
    read -r namespace bridge address router mac <"$dir/cable"
    ip netns add "$id"
    ip -netns "$namespace" link add name "$name" type veth peer name eth0 address "$mac" netns "$id"
    ip -netns "$namespace" link set dev "$name" master "$bridge" up
    ip -netns "$id" -batch - <<IP
link set lo up
link set eth0 up
address add $address broadcast + dev eth0
route add default via $router
IP
    [ -e "$dir/second-cable" ] || return 0
    read -r bridge address <"$dir/second-cable"
    ip -netns "$namespace" link add name "$name-2" type veth peer name eth1 netns "$id"
    ip -netns "$namespace" link set dev "$name-2" master "$bridge" up
    ip -netns "$id" link set eth1 address "${mac/#52/56}" up
    ip -netns "$id" address add "$address" broadcast + dev eth1
}

# Makes a cgroup in each hierarchy, and lists them in DIR/cgroups. In version 1 they are below those of the caller,
# whose limits then hold. In version 2 a cgroup with processes cannot pass on its controllers.
make_cgroups() {
    local point kind options parent file
    while read -r _ point kind options _; do
        case $kind in
            cgroup) parent=$point$(own_cgroup "$options") ;;
            cgroup2) parent=$point ;;
            *) continue ;;
        esac
        echo "${parent%/}/$id" >>"$dir/cgroups"
        mkdir "$parent/$id"
        if [[ ,$options, = *,cpuset,* ]]; then
            for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" >"$parent/$id/$file"; done
        fi
    done </proc/mounts
}

# own_cgroup OPTIONS: the cgroup of this process in the hierarchy that is mounted with these options.
own_cgroup() {
    local controllers path
    while IFS=: read -r _ controllers path; do
        if [[ ,$1, = *,$controllers,* ]]; then echo "$path"; fi
    done </proc/self/cgroup
}

boot() {
    [ -d "$system" ] || fail "there is nothing to boot; run kubernetes-root.sh"
    [ -d "$programs" ] || fail "the programs are missing; run kubernetes-programs.sh"
    ! is_on || fail "$name is running already"
    cut_power
    plug_in
    make_cgroups
    setsid "$0" _start "$dir" </dev/null >"$dir/console" 2>&1 &
    wait_for "$name to boot" has_systemd
    # This fails if a unit has failed, which a real machine survives too.
    "$0" run "$dir" timeout $patience_secs systemctl is-system-running --wait >/dev/null || is_on
}

has_systemd() {
    is_on && [ -S "/proc/$(first_process)/root/run/systemd/private" ] && [ "$(cat "/proc/$(first_process)/comm")" = systemd ]
}

first_process() { cat "$dir/pid" 2>/dev/null; }

# A process id can be used again, so the process must also be in the network of the machine.
is_on() { [ "/proc/$(first_process)/ns/net" -ef "/run/netns/$id" ]; }

start() {
    local cgroup
    while read -r cgroup; do echo $$ >"$cgroup/cgroup.procs"; done <"$dir/cgroups"
    # `ip netns exec` would hide the cgroups.
    exec nsenter --net="/run/netns/$id" unshare --mount --pid --uts --ipc --cgroup --fork --kill-child "$0" _init "$dir"
}

# Process 1, until it becomes systemd. Nobody else sees what it mounts.
init() {
    local pid root=$dir/root
    # This is still the /proc of the host.
    read -r pid _ </proc/self/stat
    mount_disk
    mount_proc
    mount_sys
    mount_cgroups
    mount_dev
    hostname "$name"
    cd "$root"
    pivot_root . mnt
    hash -r
    umount --lazy /mnt
    mount --make-rshared /
    echo "$pid" >&3
    exec env -i container=lab setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio /sbin/init 3>&-
} 3>"$dir/pid"

mount_disk() {
    local folder
    # `volatile` never waits for the disk of the host, and leaves a mark in `work`.
    rm -rf "$dir/work"
    mkdir -p "$dir/work" "$root"
    mount -t overlay overlay -o "volatile,lowerdir=$system,upperdir=$dir/disk/upper,workdir=$dir/work" "$root"
    for folder in "${plain_folders[@]}"; do
        mkdir -p "$dir/disk/$folder" "$root/$folder"
        mount --bind "$dir/disk/$folder" "$root/$folder"
    done
    mount --bind -o ro "$programs" "$root/opt/lab"
    mount -t tmpfs -o mode=755 tmpfs "$root/run"
}

mount_proc() {
    local setting
    mount -t proc proc "$root/proc"
    mount --bind "$root/proc/sys/net" "$root/mnt"
    mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
    mount --move "$root/mnt" "$root/proc/sys/net"
    for setting in "${kubelet_wants[@]}"; do cover "sys/${setting%=*}" "${setting#*=}"; done
    cover sys/kernel/random/boot_id "$(cat /proc/sys/kernel/random/uuid)"
    cover swaps "$(head -n 1 /proc/swaps)"
    cover sysrq-trigger ''
}

# cover FILE TEXT: hides a file of /proc, if the kernel has it, behind a plain one.
cover() {
    local plain=$root/run/lab/${1//\//.}
    [ -e "$root/proc/$1" ] || return 0
    mkdir -p "$root/run/lab"
    echo "$2" >"$plain"
    mount --bind "$plain" "$root/proc/$1"
}

# Of all classes of devices it has only its network cards, and firmware that knows its UUID.
mount_sys() {
    mount -t sysfs -o ro sysfs "$root/sys"
    mount --bind "$root/sys/class/net" "$root/mnt"
    mount -t tmpfs -o mode=755 tmpfs "$root/sys/class"
    mkdir -p "$root"/sys/class/{net,dmi/id}
    mount --move "$root/mnt" "$root/sys/class/net"
    cp "$dir/uuid" "$root/sys/class/dmi/id/product_uuid"
}

# The same hierarchies as on the host. In its namespace, each begins at the cgroup of the machine.
mount_cgroups() {
    local point kind options
    mount -t tmpfs -o mode=755 tmpfs "$root/sys/fs/cgroup"
    while read -r _ point kind options _; do
        mkdir -p "$root$point"
        mount -t "$kind" -o "$options" "$kind" "$root$point"
    done <<<"$(grep -E '^\S+ /sys/fs/cgroup\S* cgroup2? ' /proc/mounts)"
    find /sys/fs/cgroup -maxdepth 1 -type l -exec cp --no-dereference {} "$root/sys/fs/cgroup" \;
}

mount_dev() {
    mount -t tmpfs -o mode=755 tmpfs "$root/dev"
    cp --archive /dev/{null,zero,full,random,urandom,tty} "$root/dev"
    mkdir "$root"/dev/{pts,shm}
    mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts "$root/dev/pts"
    ln -s pts/ptmx "$root/dev/ptmx"
    # The kubelet insists on opening it.
    ln -s null "$root/dev/kmsg"
}

run() {
    is_on || fail "$name is not running"
    exec nsenter --target "$(first_process)" --mount --uts --ipc --net --pid --cgroup -- \
        env -i HOME=/root PATH=$path_inside "$@"
}

# All processes end with the first one, and the mounts with them.
cut_power() {
    local cgroup namespace
    if is_on; then kill -KILL "$(first_process)"; fi
    rm -f "$dir/pid"
    if [ -e "/run/netns/$id" ]; then
        read -r namespace _ <"$dir/cable"
        # The kernel would take its time to remove the cable with the network.
        ip -netns "$namespace" link delete dev "$name" 2>/dev/null || true
        ip -netns "$namespace" link delete dev "$name-2" 2>/dev/null || true
        ip netns delete "$id"
    fi
    if [ -e "$dir/cgroups" ]; then
        while read -r cgroup; do wait_for "the processes of $name to end" remove_cgroup "$cgroup"; done <"$dir/cgroups"
        rm "$dir/cgroups"
    fi
}

remove_cgroup() {
    local state
    [ -d "$1" ] || return 0
    # runc freezes a container for a moment to change it, and a frozen process cannot end.
    find "$1" -name freezer.state | while read -r state; do echo THAWED >"$state"; done
    find "$1" -depth -type d -delete
} 2>/dev/null

wipe() {
    cut_power
    rm -rf "$dir/disk"
    make_disk
}

[ $# -ge 2 ] || fail "usage: make|add-nic|boot|is-on|run|kill|wipe DIR …"
verb=$1
dir=$(realpath --canonicalize-missing "$2")
name=$(basename "$dir")
# The name of its network namespace and its cgroups. A lab removes all that begin with the name of its folder.
id=$(basename "$(dirname "$dir")")-$name
shift 2
[ "$verb" = make ] || [ -e "$dir/cable" ] || fail "$dir is no machine; make it first"
case $verb in
    make) make_machine "$@" ;;
    add-nic) echo "$*" >"$dir/second-cable" ;;
    boot) boot ;;
    is-on) is_on ;;
    run) run "$@" ;;
    kill) cut_power ;;
    wipe) wipe ;;
    _start) start ;;
    _init) init ;;
    *) fail "usage: make|add-nic|boot|is-on|run|kill|wipe DIR …" ;;
esac

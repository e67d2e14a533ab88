# Boots a Debian with systemd, and boots it again whenever it reboots. Run it in mount and PID namespaces of its own.
#
#   sh -c "$(cat container.sh)" NAME LOWER DIR
set -eu
mkdir -p "$2/upper" "$2/work" "$2/root"
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
# nspawn keeps notes there.
mount -t tmpfs tmpfs /run
while read -r _ point kind options _; do
    case $kind,$options in
        cgroup2,* | cgroup,*name=systemd*) mkdir -p "$point/$0" && echo $$ >"$point/$0/cgroup.procs" ;;
    esac
done </proc/mounts
while :; do
    status=0
    systemd-nspawn --quiet --register=no --keep-unit --boot --directory "$2/root" --machine "$0" --console=pipe \
        --resolv-conf=off || status=$?
    [ $status = 133 ] || exit $status
done

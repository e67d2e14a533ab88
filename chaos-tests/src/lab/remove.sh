# Removes a lab once standard input ends: its processes, namespaces, mounts and directory.
#
#   sh -c "$(cat remove.sh)" NAME DIR [keep]
read -r _
for namespace in /run/netns/"$0"-*; do
    [ -e "$namespace" ] || continue
    # Only what the lab started can be in its namespaces.
    for pid in $(ip netns pids "${namespace##*/}"); do
        [ "$pid" = "$PPID" ] || kill -KILL "$pid"
    done
    ip netns delete "${namespace##*/}"
done
while read -r _ point _; do
    case $point in
        # A process that waits for a frozen disk cannot end.
        "$1"/*) fsfreeze --unfreeze "$point"; [ "$2" ] || echo "$point" ;;
    esac
done </proc/self/mounts | xargs -r umount --lazy
[ "$2" ] || rm -rf "$1"

# Gives a root on LVM the free space behind its physical volume. cloud-init grows only plain partitions.
set -eu
[ ! -e /etc/growroot-disabled ] || exit 0
# An image or a user can also have told cloud-init not to grow the root.
if cat /etc/cloud/cloud.cfg /etc/cloud/cloud.cfg.d/*.cfg /var/lib/cloud/instance/cloud-config.txt 2>/dev/null |
    sed 's/#.*//' | grep -A 6 -E '^(growpart|resize_rootfs):' | grep -Eiq '(mode|resize_rootfs): *.?(off|false|no)\b'; then
    exit 0
fi
volume=$(findmnt -n -o SOURCE /)
group=$(lvm lvs --noheadings -o vg_name "$volume" | tr -d ' ')
free_extents() { lvm vgs --noheadings -o vg_free_count "$group"; }

before=$(free_extents)
for partition in $(lvm vgs --noheadings -o pv_name "$group"); do
    path=$(readlink -f "/sys/class/block/${partition##*/}") && [ -e "$path/partition" ] || continue
    disk=${path%/*}
    # It fails if there is no room behind the partition.
    growpart "/dev/${disk##*/}" "$(cat "$path/partition")" || continue
    lvm pvresize "$partition"
done
gained=$(($(free_extents) - before))
[ "$gained" = 0 ] || lvm lvextend --resizefs --extents "+$gained" "$volume"

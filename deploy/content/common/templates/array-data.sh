# muster_array_data DEVICE: prints the sector at which the data of this member of an array begins. It fails for other devices.
muster_array_data() (
    facts=$(LC_ALL=C mdadm --examine "$1" 2>/dev/null | grep 'Data Offset :\|Array UUID :') || exit 1
    offset=$(echo "$facts" | sed -n 's/.*Data Offset : \([0-9]*\) sectors/\1/p')
    echo "${offset:-0}"
)

#!/bin/sh
# Writes a gzip image to a disk with the functions of 0.8.0's installer: released.sh REPOSITORY BUSYBOX URL IMAGE DISK.
# Its files go to the current directory.
set -eu
show() { git -C "$1" show "942d0fc8:deploy/media/$2"; }
{
    show "$1" netboot.sh | sed "1,/<<'FETCH'/d; /^FETCH/,\$d"
    show "$1" installer.sh | sed -n '/^\(decompress\|write\)() {/,/^}/p'
    echo 'erase() { :; }'
    # shellcheck disable=SC2016 # busybox expands them.
    echo 'fetch write && [ "$sum" = "$expected" ] && dd if=first of="$disk" bs=1M conv=fsync,notrunc'
} | sed 's|/tmp/|./|g; s|/sbin/|/usr/bin/|; s|conv=fsync |conv=fsync,notrunc |' >steps.sh
bases=$3 image=$4 disk=$5 exec "$2" sh steps.sh

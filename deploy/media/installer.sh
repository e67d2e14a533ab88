#!/usr/bin/env bash
# Makes an installer that writes an image to the disk of a machine. It is a Debian kernel, and an initrd with busybox
# and drivers.
#
#   installer.sh [--virtual] [DIR [PACKAGE…]]
#
# writes DIR/vmlinuz and DIR/initrd.img. DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/installer by default. The
# installer has Debian's drivers for network cards and disk controllers. With --virtual it is smaller and has only
# those for virtual machines. Each PACKAGE adds firmware that some cards need, for example firmware-bnx2x.
#
# The installer reads these kernel arguments:
#   muster.image=PATH    the artifact to write, raw or gzip (`.gz`). PATH?sha256=… chooses one version of it; by
#                        default this is the version in the first answer. /media/NAME/FILE is a file of a medium.
#   muster.urls=URL,URL  the base URLs of this machine on all live nodes. If one node fails, the next one continues at
#                        the same byte.
#   muster.token=TOKEN   the token of this machine, for its callback and its rendered files
#   muster.disk=DISK     the disk to overwrite: a device, or its WWID, which never changes. Required if the machine has
#                        several disks.
#   muster.root=NUMBER   the partition on that disk for the files below (default 1)
#   muster.files=A,B     rendered files of this machine, each written to its own path on that partition
#   muster.seed=A,B      rendered files for cloud-init. They go to a new partition CIDATA at the end of the disk.
#   muster.script=PATH   a rendered shell script that runs before anything is written. If it sets $wanted, that
#                        replaces muster.disk. It may add to $labels: no other disk may have such a file system.
#
# A disk does not boot without the first mebibyte of the image. So this part is written last, when the rest is on the
# disk and the SHA-256 is right. It is erased again if the files cannot be written. After an error the console shows
# the reason and the machine restarts. An error that would happen again is also reported to the cluster.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"

package=linux-image-amd64
[ "${1:-}" != --virtual ] || { package=linux-image-cloud-amd64; shift; }
begin "${1:-$cache/installer}" $package "${@:2}" "$(cat "$(dirname "$0")/netboot.sh")"
begin_initramfs $package
. "$(dirname "$0")/netboot.sh"

add_network "${@:2}"
add_disk_drivers ext4 crc32c_generic vfat nls_{cp437,ascii}
# busybox cannot change a GPT, finds only the first file system with a label, and unpacks slowly.
unpack "$work/tools" fdisk util-linux pigz $(LC_ALL=C apt-cache depends fdisk | sed -n '/libc6/d; s/^ *Depends: lib/lib/p')
add_programs $(find "$work/tools" -path '*bin/sfdisk' -o -path '*bin/blkid' -o -path '*bin/pigz')

cat >"$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
. /etc/fetch.sh

image=$(argument muster.image)
bases=$(argument muster.urls | tr , ' ')
token=$(argument muster.token)
wanted=$(argument muster.disk)
files=$(argument muster.files | tr , ' ')
seed=$(argument muster.seed | tr , ' ')
script=$(argument muster.script)

# The length of the partition for cloud-init, in sectors. FAT32 needs at least 34 MiB.
SEED=$((34 * 2048))

partial=
labels=${seed:+CIDATA cidata}
query=${token:+?token=$token}

# again REASON: restarts the machine, because the next attempt may succeed. The cluster limits the attempts. A disk
# that is not complete is made unbootable first.
again() {
    [ -z "$partial" ] || dd if=/dev/zero of="$disk" bs=1M count=1 conv=fsync 2>/dev/null
    echo "MUSTER-FAILED $*"
    sleep 10
    reboot -f
}

# fail REASON: reports that the install failed, because another attempt would fail as well.
fail() {
    [ -z "$token" ] || anywhere "report$query&status=failed" --post-data "$*"
    again "$*"
}

# disks: lists all disks, or only the one in $wanted, with device, size, model and WWID.
disks() {
    for path in /sys/block/*/device; do
        path=${path%/device}
        device=/dev/${path##*/} size=$(cat "$path/size")
        # The single paths of a multipath disk are listed here too, but have no device.
        [ -b "$device" ] && [ "$size" -gt 0 ] || continue
        wwid=$(cat "$path/wwid" "$path/device/wwid" "$path/serial" 2>/dev/null | head -n 1 | tr -s ' ' _)
        case $wanted in '' | "$device" | "$wwid") ;; *) continue ;; esac
        set -- $((size / 1953125)) GB $(cat "$path/device/model" 2>/dev/null) $wwid
        echo "$device ($*)"
    done
}

# wait_for_disks: sets $there to the list of disks.
wait_for_disks() {
    there= tries=0
    # Some disks appear late. The list is complete when it has not changed for three seconds.
    while [ $tries -lt 10 ]; do
        before=$there there=$(disks) tries=$((tries + 1))
        [ -z "$there" ] || [ "$there" != "$before" ] || break
        sleep 3
        load_drivers
    done
}

# choose_disk: sets $disk, and $part for the names of its partitions. It never guesses which disk to overwrite.
choose_disk() {
    there=$(disks)
    case $(echo "$there" | grep -c .) in
        0) fail "found no disk${wanted:+ $wanted; choose one of these with muster.disk:}" $(wanted= && disks) ;;
        1) disk=${there%% *} ;;
        *) fail "this machine has several disks; choose one with muster.disk:" $there ;;
    esac
    case $disk in
        *[0-9]) part=${disk}p ;;
        *) part=$disk ;;
    esac
    [ "$(cat "/sys/block/${disk#/dev/}/queue/logical_block_size")" = 512 ] ||
        fail "$disk does not have sectors of 512 bytes; images work only with this size"
    sectors=$(cat "/sys/block/${disk#/dev/}/size")
}

# check_labels: the installed system finds its file systems by label, so it could take those of another disk.
check_labels() {
    for label in $labels; do
        for other in $(/sbin/blkid -c /dev/null -t "LABEL=$label" -o device); do
            case $other in "$disk" | "$part"[0-9]*) continue ;; esac
            fail "$other has the label $label, which the system on $disk needs; erase $other or change its label"
        done
    done
}

# erase: erases the first and the last mebibyte of the disk: partition tables and RAID keep copies at the end.
erase() {
    for place in 0 $((sectors - 2048)); do
        dd if=/dev/zero of="$disk" seek=$place count=2048 conv=fsync 2>/dev/null || return 1
    done
}

# write: unpacks stdin to the disk, but keeps the first mebibyte in /tmp/first. `iflag=fullblock` joins short reads
# from the pipe, so that each block lands at its place.
write() {
    case ${image%%\?*} in *.gz) /sbin/pigz -d -p 1 ;; *) cat ;; esac | {
        dd of=/tmp/first bs=1M count=1 iflag=fullblock 2>/dev/null && [ -s /tmp/first ] && erase &&
            dd of="$disk" bs=1M seek=1 iflag=fullblock conv=fsync status=none 2>/tmp/unwritten
    }
}

# add_files: puts the files of muster.files on the root partition.
add_files() {
    partition=$part$(argument muster.root 1)
    blockdev --rereadpt "$disk"
    modprobe ext4
    until_there "$partition" || fail "the partition $partition does not exist; choose another one with muster.root"
    mount -t ext4 "$partition" /mnt || fail "cannot mount $partition; it must be ext4"
    for file in $files; do
        mkdir -p "/mnt/$(dirname "$file")"
        cat "/tmp/files/$file" >"/mnt/$file" || fail "cannot write the file $file"
        echo "MUSTER-FILE $file"
    done
    umount /mnt || fail "cannot unmount $partition"
}

# add_seed: puts the files of muster.seed on a partition of their own, so the image may have any file systems. It is
# at the end of the disk, so that the root partition can grow.
add_seed() {
    end=$sectors
    if /sbin/sfdisk --dump "$disk" 2>/dev/null | grep -x 'label: gpt' >/dev/null; then
        type=EBD0A0A2-B9E5-4433-87C0-68B6B72699C7
        said=$(/sbin/sfdisk --quiet --relocate gpt-bak-std "$disk" 2>&1) || fail "cannot extend the GPT of $disk:" $said
    else
        # An MBR counts sectors with 32 bits.
        type=c end=$((end < 1 << 32 ? end : 1 << 32))
    fi
    start=$(((end / 2048 - 1) * 2048 - SEED))
    said=$(echo "$start,$SEED,$type" | /sbin/sfdisk --quiet --append --wipe-partitions always "$disk" 2>&1) ||
        fail "cannot add a partition for cloud-init to $disk, which needs 36 MiB after the image:" $said
    partition=$(/sbin/sfdisk --dump "$disk" | sed -n "s/ : start= *$start,.*//p")
    until_there "$partition" && mkdosfs -n CIDATA "$partition" && mount -t vfat "$partition" /mnt ||
        fail "cannot make the file system for cloud-init on $disk"
    for file in $seed; do
        cat "/tmp/files/$file" >"/mnt/${file##*/}" || fail "cannot write the file $file"
        echo "MUSTER-SEED ${file##*/} on $partition"
    done
    umount /mnt || fail "cannot unmount $partition"
}

[ -n "$bases" ] || again "the kernel argument muster.urls is missing; add it to the bootenv"
network_up || again "the network does not work"
[ -n "$image" ] || fail "the kernel argument muster.image is missing; add it to the bootenv"
# The rendered files are fetched first: if one is not available, nothing has been overwritten yet.
for file in $files $seed $script; do
    anywhere "$file$query" || again "cannot fetch the rendered file $file"
    mkdir -p "/tmp/files/$(dirname "$file")"
    mv /tmp/answer "/tmp/files/$file"
done
wait_for_disks
[ -z "$script" ] || . "/tmp/files/$script"
choose_disk
check_labels

echo "MUSTER-INSTALL $image to $disk"
if ! fetch write; then
    ! grep -qs 'No space left' /tmp/unwritten || fail "the image is larger than the disk $there; choose a larger one"
    again "cannot fetch the whole image or cannot write to $disk" $(cat /tmp/unwritten 2>/dev/null)
fi
[ "$sum" = "$expected" ] || fail "the image is damaged: its SHA-256 is $sum, expected $expected"
partial=yes
dd if=/tmp/first of="$disk" bs=1M conv=fsync 2>/dev/null || fail "cannot write to $disk"
echo "MUSTER-WRITTEN $image, SHA-256 $sum"

mkdir /mnt
[ -z "$files" ] || add_files
[ -z "$seed" ] || add_seed
sync
partial=
anywhere "report$query" --post-data "installed $sum" || again "no node accepted the report of the finished install"
echo "MUSTER-REPORTED $from"
reboot -f
INIT
chmod 755 "$root/init"

pack initrd.img
cp "$kernel" "$work/vmlinuz"
finish vmlinuz initrd.img
echo "installer: made vmlinuz ($version) and initrd.img ($(stat -c %s "$dir/initrd.img") bytes) in $dir"

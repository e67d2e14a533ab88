#!/usr/bin/env bash
# Makes an installer that writes an image to the disk of a machine. It is a Debian kernel, and an initrd with busybox
# and drivers.
#
#   installer.sh [--virtual] [DIR [PACKAGE…]]
#
# writes DIR/vmlinuz and DIR/initrd.img. DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/installer by default. The
# installer has Debian's drivers for network cards and disk controllers. With --virtual it is smaller and has only
# those for virtual machines. Each PACKAGE adds firmware that some cards need, for example firmware-bnx2x.
# With MUSTER_ARCH=arm64 it is for such machines, and its kernel is DIR/Image. $AGENT can name another muster-agent for it.
#
# The installer reads these kernel arguments:
#   muster.image=PATH    the artifact to write, raw, `.zst` or `.gz`. PATH?sha256=… chooses one version of it; by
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
#                        If it defines a function `before_writing`, that runs after the checks of the image.
#   muster.allow-duplicates=A,B  labels and UUIDs of the image that other disks may have too
#   muster.firmware=any  writes an image even if it has no boot loader for the firmware that has started the installer
#   muster.drivers=A,B   `usb` and `mmc` make such disks visible. `mmc` is the default if there is no other disk.
# and those in network-arguments.sh.
#
# A disk does not boot without the first mebibyte of the image. So this part is written last, when the rest is on the
# disk and the SHA-256 is right. It is erased again if the files cannot be written. After an error the console shows
# the reason and the machine restarts. An error that would happen again is also reported to the cluster.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/target.sh"

package=linux-image-$debian_arch
[ "${1:-}" != --virtual ] || { package=linux-image-cloud-$debian_arch; shift; }
find_agent
begin "${1:-$cache/installer}" $package "${@:2}" "$agent_sum" \
    "$(cat "$(dirname "$0")"/{target,netboot,network-arguments,installer-checks,installer-uefi}.sh)"
begin_target_initramfs $package
. "$(dirname "$0")/netboot.sh"

add_network "${@:2}"
add_fetch
add_disk_drivers ext4 crc32c_generic vfat nls_{cp437,ascii}
add_modules bonding 8021q efivarfs mmc_block usb-storage uas $(drivers 'mmc/host|usb/host' | grep -E '^(sd|x|e)hci')
# These would add disks and change the names of others, so they are loaded only on request.
mkdir "$root/lib/optional"
find "$root/lib/modules" -regextype egrep -regex '.*/(mmc_block|usb-storage|uas)\.ko' -exec mv -t "$root/lib/optional" {} +
cp "$(dirname "$0")"/{network-arguments,installer-checks,installer-uefi}.sh "$root/etc/"
# busybox cannot change a GPT, finds only the first file system with a label, and makes only FAT32.
unpack "$work/tools" fdisk util-linux dosfstools efibootmgr libblkid1 libuuid1 $(libraries_of fdisk efibootmgr)
add_programs $(find "$work/tools" -regextype egrep -regex '.*bin/(sfdisk|blkid|partx|mkfs.fat|efibootmgr)')

cat >"$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
. /etc/fetch.sh
. /etc/network-arguments.sh
. /etc/installer-checks.sh
. /etc/installer-uefi.sh

image=$(argument muster.image)
bases=$(argument muster.urls | tr , ' ')
token=$(argument muster.token)
wanted=$(argument muster.disk)
files=$(argument muster.files | tr , ' ')
seed=$(argument muster.seed | tr , ' ')
script=$(argument muster.script)
allowed_duplicates=$(arguments muster.allow-duplicates | paste -s -d ,)

# The length of the partition for cloud-init, in units of 512 bytes.
SEED=$((34 * 2048))

partial= note=
labels=${seed:+CIDATA cidata}
query=${token:+?token=$token}

before_writing() { :; }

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
        case $device in /dev/mmcblk*boot*) continue ;; esac
        # The single paths of a multipath disk are listed here too, but have no device.
        [ -b "$device" ] && [ "$size" -gt 0 ] || continue
        wwid=$(cat "$path/wwid" "$path/device/wwid" "$path/serial" 2>/dev/null | head -n 1 | tr -s ' ' _)
        case $wanted in '' | "$device" | "$wwid") ;; *) continue ;; esac
        set -- $((size / 1953125)) GB $(cat "$path/device/model" 2>/dev/null) $wwid
        echo "$device ($*)"
    done
}

# allow_drivers NAME…: loads these optional drivers. An MMC device has no file `modalias` for `load_drivers`.
allow_drivers() {
    for name; do mv "/lib/optional/$name.ko" /lib/modules/*/kernel 2>/dev/null; done
    modprobe -qa "$@"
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

find_disks() {
    case $(argument muster.drivers) in *usb*) allow_drivers usb-storage uas ;; esac
    case $(argument muster.drivers) in *mmc*) allow_drivers mmc_block ;; esac
    wait_for_disks
    if [ -z "$there" ] && [ -n "$(ls /sys/bus/mmc/devices 2>/dev/null)" ]; then
        allow_drivers mmc_block
        wait_for_disks
    fi
}

# Prints how this machine can boot a disk: BIOS, UEFI, or any if its UEFI also has entries for legacy boot.
find_firmware() {
    if [ ! -d /sys/firmware/efi ]; then
        echo BIOS
    elif /sbin/efibootmgr --verbose 2>/dev/null | grep 'BBS(' >/dev/null; then
        echo any
    else
        echo UEFI
    fi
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
    sector_size=$(cat "/sys/block/${disk#/dev/}/queue/logical_block_size")
    # The kernel counts in units of 512 bytes, whatever the sector size is.
    sectors=$(cat "/sys/block/${disk#/dev/}/size")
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

# seed_start END: prints where the partition for cloud-init starts on a disk of this length, in units of 512 bytes.
seed_start() { echo $((($1 / 2048 - 1) * 2048 - SEED)); }

# add_seed: puts the files of muster.seed on a partition of their own, so the image may have any file systems. It is
# at the end of the disk, so that the root partition can grow.
add_seed() {
    end=$sectors units=$((sector_size / 512))
    if /sbin/sfdisk --dump "$disk" 2>/dev/null | grep -x 'label: gpt' >/dev/null; then
        type=EBD0A0A2-B9E5-4433-87C0-68B6B72699C7
        said=$(/sbin/sfdisk --quiet --relocate gpt-bak-std "$disk" 2>&1) || fail "cannot extend the GPT of $disk:" $said
    else
        # An MBR counts sectors with 32 bits.
        type=c end=$((end < units << 32 ? end : units << 32))
    fi
    start=$(($(seed_start "$end") / units))
    said=$(echo "$start,$((SEED / units)),$type" | /sbin/sfdisk --quiet --append --wipe-partitions always "$disk" 2>&1) ||
        fail "cannot add a partition for cloud-init to $disk, which needs 36 MiB after the image:" $said
    partition=$(/sbin/sfdisk --dump "$disk" | sed -n "s/ : start= *$start,.*//p")
    until_there "$partition" && said=$(/sbin/mkfs.fat -n CIDATA "$partition" 2>&1) && mount -t vfat "$partition" /mnt ||
        fail "cannot make the file system for cloud-init on $disk" $said
    for file in $seed; do
        cat "/tmp/files/$file" >"/mnt/${file##*/}" || fail "cannot write the file $file"
        echo "MUSTER-SEED ${file##*/} on $partition"
    done
    umount /mnt || fail "cannot unmount $partition"
}

add_boot_entry() {
    local PATH="$PATH:/sbin" number loader
    number=$(esp_number)
    [ -d /sys/firmware/efi ] && [ -n "$number" ] || return 0
    blockdev --rereadpt "$disk"
    until_there "$part$number" && mount -t vfat -o ro "$part$number" /mnt || return 1
    loader=$(uefi_loader /mnt)
    umount /mnt
    [ -n "$loader" ] && replace_uefi_entry "$disk" "$number" "$loader" || return 1
    efibootmgr --verbose | sed 's/^/MUSTER-UEFI /'
}

[ -n "$bases" ] || again "the kernel argument muster.urls is missing; add it to the bootenv"
connect || again "the network does not work"
[ -n "$image" ] || fail "the kernel argument muster.image is missing; add it to the bootenv"
# The rendered files are fetched first: if one is not available, nothing has been overwritten yet.
for file in $files $seed $script; do
    anywhere "$file$query" || again "cannot fetch the rendered file $file"
    mkdir -p "/tmp/files/$(dirname "$file")"
    mv /tmp/answer "/tmp/files/$file"
done
[ ! -d /sys/firmware/efi ] || mount -t efivarfs efivarfs /sys/firmware/efi/efivars
firmware=$(argument muster.firmware "$(find_firmware)")
find_disks
[ -z "$script" ] || . "/tmp/files/$script"
choose_disk
cd /tmp
# The version that is checked must be the one that is written.
pinned=$(muster-agent download "$image" --pin) || again "cannot fetch $image"
image_name=${image%%\?*} image=$pinned sum=${pinned#*\?sha256=}
check_image
before_writing

echo "MUSTER-INSTALL $image_name to $disk"
partial=yes
fetch --disk "$disk"
case $? in
    0) ;;
    3) fail "$(cat /tmp/unfetched)" ;;
    4) fail "the image is larger than the disk $there; choose a larger one" ;;
    *) again "cannot write the whole image to $disk: $(cat /tmp/unfetched)" ;;
esac
echo "MUSTER-WRITTEN $image_name, SHA-256 $sum"

mkdir /mnt
[ -z "$files" ] || add_files
[ -z "$seed" ] || add_seed
add_boot_entry || note=" The UEFI boot entry could not be added; check it in the firmware."
sync
partial=
anywhere "report$query" --post-data "installed $sum$note" || again "no node accepted the report of the finished install"
echo "MUSTER-REPORTED $from"
reboot -f
INIT
chmod 755 "$root/init"

pack initrd.img
cp "$kernel" "$work/$kernel_name"
finish "$kernel_name" initrd.img
echo "installer: made $kernel_name ($version) and initrd.img ($(stat -c %s "$dir/initrd.img") bytes) in $dir"

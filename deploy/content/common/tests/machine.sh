# A made-up machine in which the scripts of installers run: a directory `$root` with busybox and a /sys of plain files.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster
PATH=$PATH:/usr/sbin:/sbin

# machine DIR: makes one without disks. Its curl notes reports in /reports, and takes secrets from /files.
machine() {
    root=$1
    mkdir -p "$root"/{bin,etc,dev/disk/by-id,tmp,run/udev/data,sys/block,sys/class,sys/firmware}
    ln -s ../block "$root/sys/class/block"
    cp "$cache/payload/busybox" "$root/bin/"
    chroot "$root" /bin/busybox --install -s /bin
    : >"$root/dev/null"
    echo 'VERSION_ID="9.6"' >"$root/etc/os-release"
    printf '#!/bin/sh\nprintf "%%s\\n" "$@" >/grubby\n' >"$root/bin/grubby"
    mkdir -p "$root/etc/ssl/certs"
    printf '#!/bin/sh\n: >/etc/ssl/certs/ca-certificates.crt\n' | tee "$root/bin/update-ca-trust" >"$root/bin/update-ca-certificates"
    chmod +x "$root"/bin/{grubby,update-ca-*}
    cat >"$root/mocks" <<'END'
curl() {
    local url
    for url; do :; done
    case $url in
        */repomd.xml) [ ! -e /files/no-repository ] ;;
        https:*) cat "/files/${url##*/}" ;;
        */meta-data*) meta_data ;;
        */adv/*) if [ -e /files/other-tang-key ]; then echo 404; else echo 200; fi ;;
        *) printf '%s\n' "$*" >>/reports ;;
    esac
}
wget() {
    local url
    for url; do :; done
    if [ -d /files/repository ]; then cat "/files/repository/${url##*/}"; else [ ! -e /files/no-repository ] && echo 'Components: main'; fi
}
meta_data() { [ ! -e /files/cancelled ] || { echo 'curl: (22) The requested URL returned error: 403' >&2; return 22; }; }
efibootmgr() { if [ $# = 0 ]; then printf 'BootCurrent: 0002\nBootOrder: 0007,0002,0001\n'; else echo "$2" >/order; fi; }
chroot() {
    system=$1
    shift
    case $* in /*) "$system$1" ;; *MUSTER_TOKEN=*) sh -n -c "$3" && echo "$system" >/agent ;; *) "$@" ;; esac
}
curtin() { shift 3; chroot /target "$@"; }
chown() { :; }
restorecon() { :; }
dracut() { :; }
sync() { :; }
sleep() { [ "$1" -lt 3600 ] || { : >/waits; return 1; }; }
journalctl() { cat /files/journal; }
lvm() { cat /files/volumes; }
lsblk() { :; }
for tool in wipefs blockdev udevadm dmsetup mdadm; do eval "$tool() { echo $tool \"\$@\" >>/commands; }"; done
ip() { [ -e /files/no-router ] || echo default via 192.0.2.1; }
# One installer or another lacks these.
for tool in awk base64 install timeout; do eval "$tool() { echo $tool: not found >&2; return 127; }"; done
END
}

# disk NAME MEGABYTES [FILE=TEXT]…: adds a disk on the bus `$bus`.
disk() {
    local place=devices/${bus:-pci0}/block/$1 pair
    mkdir -p "$root/sys/$place"/{device,queue}
    ln -s "../$place" "$root/sys/block/$1"
    : >"$root/dev/$1"
    for pair in ro=0 removable=0 queue/logical_block_size=512 "dev=8:$1" "size=$((($2 * 1000000 + 511) / 512))" "${@:3}"; do
        printf '%b\n' "${pair#*=}" >"$root/sys/$place/${pair%%=*}"
    done
}

# udev NAME KEY=VALUE: adds to what udev knows of a disk.
udev() { echo "E:$2" >>"$root/run/udev/data/b8:$1"; }

# intel_raid NAME…: writes the signature of Intel's firmware RAID on disks, and gives the machine the real blkid.
intel_raid() {
    local name
    { echo /sbin/blkid; ldd /sbin/blkid | grep -o '/[^ ]*'; } | xargs cp -L --parents -t "$root"
    for name; do
        printf 'Intel Raid ISM Cfg Sig. 1.1.00' | dd "of=$root/dev/$name" seek=8190 status=none
        truncate -s $((8192 * 512)) "$root/dev/$name"
    done
}

# inside SCRIPT: runs a script in the machine.
inside() { PATH=/bin:$PATH timeout 60 chroot "$root" /bin/sh -c ". /mocks; $(<"$1")"; }

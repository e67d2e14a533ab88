#!/usr/bin/env bash
# Runs a case on a made-up image, in an empty folder.
#
#   diskless.sh SCRIPTS CASE
# shellcheck disable=SC2034 # The sourced files read the variables.
set -euo pipefail
export LC_ALL=C
# shellcheck source=/dev/null
for script in netboot.sh diskless-image.sh; do . "$1/$script"; done
NAME=made-up version=5.14.0-2 files=$PWD/image work=$PWD/work root=$PWD/initrd
own=image/usr/lib/modules/$version initrd=initrd/lib/modules/$version
mkdir -p work "$own"
ln -s usr/lib image/lib

put() { mkdir -p "$(dirname "$1")" && printf '%s\n' "${@:2}" >"$1"; }

is() { [ "$1" = "$2" ] || { printf 'found:\n%s\nexpected:\n%s\n' "$1" "$2" >&2; exit 1; }; }

# module PATH NEED…: the text of a module is its path.
module() {
    put "$own/${1%.xz}" "$1"
    [[ $1 != *.xz ]] || xz "$own/${1%.xz}"
    echo "$1: ${*:2}" >>"$own/modules.dep"
}

# vendors NAME TARGET: a link in weak-updates.
vendors() {
    mkdir -p "$own/weak-updates"
    ln -s "$2" "$own/weak-updates/$1.ko"
    echo "weak-updates/$1.ko:" >>"$own/modules.dep"
}

kernel() {
    put "$own/modules.builtin" kernel/drivers/block/loop.ko kernel/fs/{squashfs/squashfs,overlayfs/overlay}.ko
    touch "$own"/modules.{dep,alias}
}

vendors_drivers() {
    kernel
    put "$own/kernel/drivers/net/ethernet/ice.ko" "the kernel's"
    put "$own/modules.order" kernel/drivers/net/ethernet/ice.ko
    put image/lib/modules/5.14.0-1/extra/ice.ko "the vendor's"
    put image/lib/modules/5.14.0-1/extra/new-nic.ko register_netdev
    put image/lib/modules/5.14.0-1/extra/gpu.ko graphics
    put host.ko register_netdev
    vendors ice /lib/modules/5.14.0-1/extra/ice.ko
    vendors new-nic ../../5.14.0-1/extra/new-nic.ko
    vendors gpu /lib/modules/5.14.0-1/extra/gpu.ko
    vendors absolute "$PWD/host.ko"
    vendors relative ../../../../../../host.ko
    vendors circle circle.ko
    module kernel/drivers/net/ethernet/igb.ko.xz kernel/drivers/i2c/i2c-algo.ko.xz
    module kernel/drivers/i2c/i2c-algo.ko.xz
    module kernel/sound/snd.ko
    add_drivers
    is "$(cd "$initrd" && grep '' -- *.ko modules.dep)" "i2c_algo.ko:kernel/drivers/i2c/i2c-algo.ko.xz
ice.ko:the vendor's
igb.ko:kernel/drivers/net/ethernet/igb.ko.xz
new_nic.ko:register_netdev
modules.dep:i2c_algo.ko:
modules.dep:ice.ko:
modules.dep:igb.ko: i2c_algo.ko
modules.dep:new_nic.ko:"
}

settings() {
    kernel
    module kernel/drivers/net/ethernet/nic.ko kernel/lib/sums.ko
    for name in drivers/net/ethernet/old lib/sums crypto/crc-generic misc/ports; do module "kernel/$name.ko"; done
    put "$own/modules.alias" 'alias pci:v1* nic' 'alias pci:v2* old' 'alias crc crc_generic'
    put "$own/modules.softdep" 'softdep sums pre: crc'
    put image/etc/modprobe.d/b.conf "options nic \\" 'queues=4' 'softdep nic post: ports' 'install old /bin/false'
    put image/lib/modprobe.d/a.conf '# A comment' 'blacklist other' 'install nic /sbin/setup'
    put image/lib/modprobe.d/b.conf 'options nic hidden=1'
    put image/lib/modprobe.d/c.conf 'blacklist masked'
    ln -s /dev/null image/etc/modprobe.d/c.conf
    add_drivers
    is "$(cat initrd/etc/modprobe.conf)" $'blacklist other\noptions nic queues=4\nblacklist old'
    # busybox loads them from the last to the first.
    is "$(grep pci: "$initrd/modules.alias")" "$(printf 'alias pci:v1* %s\n' ports nic crc_generic)"
    is "$(cd "$initrd" && echo *.ko)" 'crc_generic.ko nic.ko old.ko ports.ko sums.ko'
}

no_index() {
    kernel
    rm "$own/modules.dep"
    is "$( (add_drivers 2>&1) || echo $?)" "made-up has no index of its modules, so it would load none; when you build it, run: depmod $version
2"
}

squashfs() {
    put image/etc/shared text
    chmod 600 image/etc/shared
    setfacl --modify "user:$(id -u):rw" image/etc/shared
    mkdir -p image/var/log
    truncate --size 100G image/var/log/lastlog
    truncate --size 20M image/holes
    echo end >>image/holes
    tar --create --sparse --acls --mtime @1700000000 --file image.tar --directory image .
    for files in first second third; do
        mkdir $files
        tar --extract --acls --preserve-permissions --file image.tar --directory $files
        put $files/etc/repaired text
        [ $files != second ] || touch --date '1 hour' $files/etc/repaired
        [ $files != third ] || put "$files/boot/config-$version" CONFIG_SQUASHFS_ZSTD=y
        is "$(make_squashfs $files.squashfs 2>&1)" 'a squashfs cannot hold ACLs, so removing those of 1 files, such as /etc/shared'
    done
    cmp first.squashfs second.squashfs
    is "$(for it in first third; do unsquashfs -stat $it.squashfs | grep ^Compression; done)" $'Compression gzip\nCompression zstd'
    unsquashfs -quiet -no-progress -dest unpacked first.squashfs
    cmp image/holes unpacked/holes
    is "$(stat --format '%a %Y' unpacked/etc/shared)" '600 1700000000'
}

"$2"

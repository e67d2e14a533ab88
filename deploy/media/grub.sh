#!/usr/bin/env bash
# Makes GRUB loaders that recover when their node dies. The GRUB of a distribution stops at its prompt when
# its node does not send the boot script. These loaders restart the machine instead, and another node answers.
#
#   grub.sh [DIR]
#
# writes DIR/grubx64.efi for UEFI and DIR/grub.0 for BIOS. DIR is ${XDG_CACHE_HOME:-$HOME/.cache}/muster/grub by
# default. The loaders are not signed for Secure Boot.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"

need grub-mkstandalone:grub-common /usr/lib/grub/x86_64-efi:grub-efi-amd64-bin /usr/lib/grub/i386-pc:grub-pc-bin
# The version of GRUB counts as an option: after an upgrade of GRUB the loaders are made again.
begin "${1:-$cache/grub}" "$(grub-mkstandalone --version)"

# GRUB waits half a minute for the script. A script that was read tries the other nodes by itself and never
# returns, so the lines after it run only when there was none.
cat >"$work/grub.cfg" <<'GRUB'
echo "muster: loading the boot script from $net_default_server"
source (tftp,$net_default_server)/grub/grub.cfg-01-$net_default_mac
echo "muster: $net_default_server sent no boot script; restarting the machine"
reboot
GRUB

# `linked` are the modules that load the script, and those for partition tables, which GRUB does not load by itself.
# `words` are those that the commands of a script need. All other modules are left out, to keep the loaders small.
linked="normal configfile tftp echo reboot minicmd part_gpt part_msdos"
words="linux chain boot test true sleep search search_fs_file fat ext2 all_video halt net"

# make FORMAT FILE DRIVERS: makes a loader with the drivers of its platform.
make() {
    local parts=$work/${1%-pxe}
    cp -r "/usr/lib/grub/${1%-pxe}" "$parts"
    # GRUB tries each file system in these lists on every disk, and prints an error for each module that is missing.
    printf '%s\n' fat ext2 >"$parts/fs.lst"
    printf '%s\n' part_gpt part_msdos >"$parts/partmap.lst"
    grub-mkstandalone --directory "$parts" --format "$1" --output "$work/$2" --locales= --themes= --fonts= \
        --modules "$linked $3" --install-modules "$linked $3 $words" "boot/grub/grub.cfg=$work/grub.cfg"
}

make x86_64-efi grubx64.efi efinet
make i386-pc-pxe grub.0 "pxe biosdisk"
finish grubx64.efi grub.0
echo "grub: made $dir/grubx64.efi ($(stat -c %s "$dir/grubx64.efi") bytes)," \
    "$dir/grub.0 ($(stat -c %s "$dir/grub.0") bytes)"

#!/usr/bin/env bash
# Unpacks one of Debian's QEMU packages, with the libraries that the host lacks, and installs nothing. setup.sh calls
# this if the package conflicts with one of the host, such as qemu-utils from backports.
#
#   qemu.sh PACKAGE    leaves its emulator in ${XDG_CACHE_HOME:-$HOME/.cache}/muster/qemu/bin, which make adds to PATH
# shellcheck disable=SC1091,SC2154 # assemble.sh sets cache, dir and work.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../media/assemble.sh"

package=${1:?usage: qemu.sh qemu-system-x86|qemu-system-arm}
# The packages have further emulators, and one of them is a script that works only when it is installed.
declare -A emulators=([qemu-system-x86]=qemu-system-x86_64 [qemu-system-arm]=qemu-system-aarch64)
bin=$cache/qemu/bin
# If the emulator is gone, the rest is not reused.
grep -qsF "/$package/" "$bin"/* || rm -f "$cache/qemu/$package/.stamp"
begin "$cache/qemu/$package"

# What apt would add. The line of an upgrade has the old version in brackets, and the host keeps that one.
packages=$(LC_ALL=C apt-get install --simulate --no-install-recommends "$package" | sed -n 's/^Inst \([^ ]*\) (.*/\1/p')
mapfile -t packages <<<"$packages"
echo "qemu: downloading $package with apt-get (unpacked, not installed)"
root=$dir/root
rm -rf "$root"
unpack "$root" "${packages[@]}"

libraries=lib/$(uname -m)-linux-gnu
# Firmware is in the unpacked packages, or in those that the host has.
firmware=()
for folder in {"$root",}/usr/{share/qemu,share/seabios,lib/ipxe/qemu}; do
    firmware+=(-L "$folder")
done
mkdir -p "$bin"
program=$root/usr/bin/${emulators[$package]}
starter=$work/${program##*/}
cat >"$starter" <<STARTER
#!/usr/bin/env bash
export LD_LIBRARY_PATH=${root@Q}/usr/$libraries:${root@Q}/$libraries QEMU_MODULE_DIR=${root@Q}/usr/$libraries/qemu
exec ${program@Q} ${firmware[*]@Q} "\$@"
STARTER
bash "$starter" --version >/dev/null
install -m 755 -t "$bin" "$starter"
finish

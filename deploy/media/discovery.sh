#!/usr/bin/env bash
# Makes the discovery system: a Debian kernel, and an initrd with busybox and drivers. It fetches Muster's agent from a
# node and runs it. It writes to no disk.
#
#   discovery.sh [DIR [PACKAGE…]]
#
# writes DIR/vmlinuz and DIR/initrd.img. Each PACKAGE adds firmware that some cards need, as for installer.sh.
# With MUSTER_ARCH=arm64 it is for such machines, and its kernel is DIR/Image.
#
# The system reads these kernel arguments:
#   muster.image=PATH     the agent, as a file of a medium
#   muster.urls=URL,URL   the boot services of all live nodes
#   muster.nodes=URL,URL  their TLS ports
#   muster.ca=SHA256      the digest of the cluster's authority
#   muster.token=TOKEN    the token of the machine, if it is known
#   muster.ipv6=ADDRESS/LENGTH  its address, if it boots by IPv6 (network-arguments.sh)
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/assemble.sh"
. "$(dirname "${BASH_SOURCE[0]}")/target.sh"
begin "${1:-$cache/discovery}" "$debian_arch" "${@:2}" "$(cat "$(dirname "$0")"/{target,netboot,network-arguments}.sh)"
begin_target_initramfs "linux-image-$debian_arch"
. "$(dirname "$0")/netboot.sh"
add_network "${@:2}"
cp "$(dirname "$0")/network-arguments.sh" "$root/etc/"
add_disk_drivers ipmi_{si,ssif,devintf} efivarfs vmd
# The BMC of an arm64 server is usually on an I2C bus.
[ "$debian_arch" = amd64 ] || add_modules i2c-{designware-platform,thunderx,xlp9xx}

# The power button. On arm64 it is often wired to a GPIO controller.
add_modules button evdev
# shellcheck disable=SC2046 # A list of names.
[ "$debian_arch" = amd64 ] || add_modules gpio_keys $(drivers gpio)
install -D /dev/stdin "$root/etc/acpi/PWRF/00000080" <<'BUTTON'
#!/bin/busybox sh
poweroff -f
BUTTON

cat >"$root/init" <<'INIT'
#!/bin/busybox sh
. /etc/start.sh
. /etc/network-arguments.sh
image=$(argument muster.image)
bases=$(argument muster.urls | tr , ' ')

again() {
    echo "MUSTER-FAILED $*"
    sleep 10
    reboot -f
}

# The agent is small, so busybox can fetch it. Nodes send its SHA-256 as the ETag.
fetch_agent() {
    case $image in /*) ;; *) image=/artifacts/$image ;; esac
    for _ in $(seq 40); do
        for url in $bases; do
            if timeout 20 wget -c -q -S -O /bin/muster-agent "$(echo "$url" | cut -d / -f 1-3)$image" 2>/tmp/headers; then
                grep -q "$(sha256sum </bin/muster-agent | cut -c 1-64)" /tmp/headers && return
                rm /bin/muster-agent
            fi
            echo "MUSTER-RETRY $url failed"
        done
        sleep 1
    done
    return 1
}

# acpid watches only the buttons that exist when it starts.
load_drivers
modprobe -q evdev
(acpid -d >/dev/null 2>&1 &)

connect_boot_nic || again "the network does not work"
# The machine may wait for longer than its lease lasts.
[ -n "$ipv6" ] || (udhcpc -i "$card" -s /etc/udhcpc -f >/dev/null 2>&1 &)
own=$card

# All cards listen for their switches, but only one answers for the address.
echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
for card in $(ls /sys/class/net | grep ^eth); do ifconfig "$card" up allmulti; done
# The firmware of Intel's X710 keeps LLDP for itself.
mount -t debugfs debug /sys/kernel/debug 2>/dev/null
for command in /sys/kernel/debug/i40e/*/command; do [ ! -e "$command" ] || echo lldp stop >"$command"; done

modprobe -qa ipmi_devintf efivarfs 2>/dev/null
mount -t efivarfs efivars /sys/firmware/efi/efivars 2>/dev/null
fetch_agent || again "cannot fetch the agent"
chmod 755 /bin/muster-agent

# A disk that came after the first report might have data.
for _ in 1 2 3 4 5 6 7 8 9 10; do
    there=$(ls /sys/block)
    sleep 3
    load_drivers
    [ "$there" != "$(ls /sys/block)" ] || break
done

# The agent only waits for random numbers. On a processor without a source of them, it takes a read to make some.
head -c 1 /dev/random >/dev/null
MUSTER_NODES=$(argument muster.nodes) MUSTER_CA_SHA256=$(argument muster.ca) MUSTER_TOKEN=$(argument muster.token) \
    muster-agent discover "$own" || again "the agent has failed"
reboot -f
INIT
chmod 755 "$root/init"

pack initrd.img
cp "$kernel" "$work/$kernel_name"
finish "$kernel_name" initrd.img
echo "discovery: made $kernel_name ($version) and initrd.img ($(stat -c %s "$dir/initrd.img") bytes) in $dir"

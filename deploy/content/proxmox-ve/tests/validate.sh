. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

# program NAME COMMANDS: stands in for a program of Proxmox.
program() {
    printf '#!/bin/sh\n%s\n' "$2" >"$root/bin/$1"
    chmod +x "$root/bin/$1"
}

# Files in /files break the network: no-router, no-link until DHCP is asked again, no-node and cancelled.
cat >network <<'END'
ip() {
    case $* in
        *route) [ -e /files/no-router ] || echo 'default via 192.0.2.1 dev eno2' ;;
        *'dev eno2'*) echo '    inet 192.0.2.77/25 brd 192.0.2.127 scope global dynamic eno2' ;;
    esac
}
dhclient() { [ $# != 0 ] || rm -f /files/no-link; }
mount() { :; }
curl() {
    if [ -e /files/no-link ] || [ -e /files/no-node ]; then echo 'curl: (7) Failed to connect after 403 ms' >&2; return 7; fi
    if [ -e /files/cancelled ]; then echo 'curl: (22) The requested URL returned error: 403' >&2; return 22; fi
    printf '%s\n' "$*" >>/reports
}
END
for step in prepare answers install; do { cat network; echo "set -- $step; . /files/install.sh"; } >"step-$step"; done
echo true >no-handler

# boot RENDERING bios|efi
boot() {
    machine_for "$@"
    cp "$1/answer.toml" "$root/muster-answer.toml"
    echo 'nameserver 192.0.2.53' >"$root/etc/resolv.conf"
}

for rendering; do
    is_new "$rendering"/{answer.toml,install.sh} || continue
    boot "$rendering" efi
    inside step-answers >answer.toml
    if grep -E 'MUSTER_DISK|from-dhcp' answer.toml >&2; then false; fi
    "$python/python" -c 'import sys, tomllib; tomllib.load(sys.stdin.buffer)' <answer.toml
    program proxmox-chroot true
    program proxmox-auto-installer true
    inside step-install >&2
    check_end
    [[ $rendering = *-own-sources ]] || continue
    check_apt_sources "$root/target"
    boot "$rendering" bios
    check_stops early-fails step-prepare
    if inside step-install >said 2>&1; then false; fi
done

machine_for "$1" bios
program proxmox-auto-installer 'echo "the disk is too small" >/tmp/auto_installer.log; exit 1'
check_failure step-install no-handler 'the disk is too small'

# The answers have the real lease, also after a slow link.
by_dhcp=$(for rendering; do if grep -q from-dhcp "$rendering/answer.toml"; then echo "$rendering"; break; fi; done)
boot "$by_dhcp" bios
touch "$root/files/no-link"
inside step-prepare >&2
inside step-answers >answer.toml
has_lines answer.toml 'cidr = "192.0.2.77/25"' 'gateway = "192.0.2.1"' 'dns = "192.0.2.53"' 'filter.INTERFACE = "eno2"'

boot "$by_dhcp" bios
: >"$root/etc/resolv.conf"
inside step-answers >answer.toml
has_lines answer.toml 'dns = "192.0.2.1"'
grep -q 'no name server' "$root/tmp/muster/notes"

boot "$by_dhcp" bios
touch "$root/files/no-router"
check_failure step-answers no-handler 'no default route'

# The installer asks for the VLAN of its ISO before DHCP, and must not get the answers.
{ cat network; echo 'set -- answers vlan-id; . /files/install.sh'; } >step-vlan-id
for rendering; do
    is_new step-vlan-id "$rendering/install.sh" || continue
    boot "$rendering" bios
    touch "$root/files/no-router"
    inside step-vlan-id >said 2>&1
    [[ ! -s said && ! -s $root/reports && ! -e $root/tmp/muster/failed ]]
    cmp "$rendering/answer.toml" "$root/muster-answer.toml"
done

# The installer starts only when a node has confirmed the install.
for fault in no-node cancelled; do
    boot "$by_dhcp" bios
    program proxmox-auto-installer 'touch /files/erased'
    touch "$root/files/$fault"
    if inside step-install >said 2>&1; then false; fi
    grep -q "${fault/-/ }" said
    [ ! -e "$root/files/erased" ]
done

# With start scripts that it does not know, the first process waits.
echo 'touch /started' >"$root/init"
chmod +x "$root/init"
sed '/mount.* \/proc$/d' "$1/start.sh" >start
if inside start >said 2>&1; then false; fi
grep -q 'not supported' said
[[ -e $root/waits && ! -e $root/started ]]
echo 'only in part: TOML syntax'

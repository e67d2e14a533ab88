. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

# program NAME COMMANDS: stands in for a program of Proxmox.
program() {
    printf '#!/bin/sh\n%s\n' "$2" >"$root/bin/$1"
    chmod +x "$root/bin/$1"
}

for step in answers install; do echo "set -- $step; . /files/install.sh" >"step-$step"; done

for rendering; do
    is_new "$rendering"/{answer.toml,install.sh} || continue
    machine_for "$rendering" efi
    cp "$rendering/answer.toml" "$root/muster-answer.toml"
    inside step-answers >answer.toml
    if grep MUSTER_DISK answer.toml >&2; then false; fi
    "$python/python" -c 'import sys, tomllib; tomllib.load(sys.stdin.buffer)' <answer.toml
    program proxmox-chroot true
    program proxmox-auto-installer true
    inside step-install >&2
    check_end
done

machine_for "$1" bios
program proxmox-auto-installer 'echo "the disk is too small" >/tmp/auto_installer.log; exit 1'
echo true >no-handler
check_failure step-install no-handler 'the disk is too small'

# With start scripts that it does not know, the first process waits.
echo 'touch /started' >"$root/init"
chmod +x "$root/init"
sed '/mount.* \/proc$/d' "$1/start.sh" >start
if inside start >said 2>&1; then false; fi
grep -q 'not supported' said
[[ -e $root/waits && ! -e $root/started ]]
echo 'only in part: TOML syntax'

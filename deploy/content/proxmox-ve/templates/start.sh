#!/bin/sh
# The first process. Proxmox reads answers only from places that all machines share, so this hooks install.sh into its
# two start scripts. If they are not as expected, it stops before the installer runs.
PATH=/sbin:/bin:/usr/sbin:/usr/bin
system=/mnt/.installer-mp

# edit FILE PATTERN COMMAND: runs a command of sed on the lines that match, of which there must be one at least.
edit() {
    grep -q "$2" "$1" && sed -i "\\|$2|$3" "$1" && return
    echo "muster: this Proxmox ISO is not supported, because $1 lacks '$2'. Nothing was erased."
    while sleep 3600; do :; done
    exit 1
}

if [ "${1:-}" != hook ]; then
    # Busybox needs /proc to find its commands. Proxmox mounts it again.
    /bin/mount -nt proc proc /proc
    edit /init "^[^#]*switch_root .*$system" 'i /muster-start.sh hook'
    umount /proc
    exec /init
fi

cp /muster-install.sh /muster-answer.toml $system/
script=$system/sbin/unconfigured.sh
edit $script '/usr/bin/proxmox-low-level-installer dump-env' 'i /muster-install.sh prepare'
edit $script '/cdrom/auto-installer-mode.toml' 's||/muster-answer.toml|'
edit $script '/usr/bin/proxmox-fetch-answer' 's||/muster-install.sh answers|'
edit $script '/usr/bin/proxmox-auto-installer' 's||/muster-install.sh install|'
edit $script 'start_auto_installer=0' 's||start_auto_installer=1|'

# The repairs that every OS from a root archive gets. $os is its root folder, without a final slash. `media add` runs them
# through the link deploy/media/shared-repairs.sh, so this file must stay plain shell. Machines run them again, for older media.

repaired() { echo "repaired: $*"; }

# remove WHAT PATH…: removes those that exist, and says so.
remove() (
    what=$1 found=
    shift
    for path; do
        [ -e "$path" ] || [ -L "$path" ] || continue
        rm -rf "$path"
        found="$found ${path#"$os"}"
    done
    [ -z "$found" ] || repaired "removed $what:$found"
)

# rewrite FILE COMMAND…: filters a file, which keeps its owner and its label. Fails if that changes nothing.
rewrite() (
    file=$1
    shift
    [ -f "$file" ] && text=$("$@" "$file") && [ "$text" != "$(cat "$file")" ] && printf '%s\n' "$text" >"$file"
)

is_masked() (
    unit=$os/etc/systemd/system/$1
    if [ -L "$unit" ]; then readlink "$unit" | grep -q 'dev/null$'; else [ -f "$unit" ] && [ ! -s "$unit" ]; fi
)

unmask() (
    for unit; do
        is_masked "$unit" || continue
        rm "$os/etc/systemd/system/$unit"
        repaired "unmasked $unit"
    done
)

# undo_container [yes]: removes what makes an OS behave as in a container. `yes` says that it is one, even without a marker.
undo_container() (
    # Base images mask these. A machine would have a read-only root, no login or no devices.
    unmask systemd-remount-fs.service systemd-logind.service getty.target console-getty.service dev-hugepages.mount \
        sys-fs-fuse-connections.mount systemd-udevd.service systemd-udev-trigger.service systemd-random-seed.service \
        systemd-machine-id-commit.service
    # A builder mounts its own files over /etc/hosts and /etc/resolv.conf, so an image cannot have the right ones.
    if [ ! -s "$os/etc/hosts" ]; then
        printf '%s localhost\n' 127.0.0.1 ::1 >"$os/etc/hosts"
        repaired "added localhost to /etc/hosts"
    fi
    [ -n "$1" ] || [ -e "$os/.dockerenv" ] || [ -e "$os/run/.containerenv" ] || return 0
    remove "the settings of a container" "$os/.dockerenv" "$os/run/.containerenv" "$os/usr/sbin/policy-rc.d" \
        "$os/etc/dpkg/dpkg.cfg.d/docker-apt-speedup"
    if [ -L "$os/etc/systemd/system/dbus-org.freedesktop.resolve1.service" ] && [ ! -L "$os/etc/resolv.conf" ]; then
        ln -sf ../run/systemd/resolve/stub-resolv.conf "$os/etc/resolv.conf"
        repaired "linked /etc/resolv.conf to systemd-resolved"
    fi
)

# Without a locale, cloud-init chooses one that has not been generated, and fails.
set_missing_locale() {
    if [ -e "$os/etc/debian_version" ] && ! grep -qs ^LANG= "$os/etc/default/locale"; then
        mkdir -p "$os/etc/default"
        printf '\nLANG=C.UTF-8\n' >>"$os/etc/default/locale"
        repaired "set the locale to C.UTF-8"
    fi
}

# Removes what the archive has of the machine on which it was made, and of MAAS.
forget_builder() {
    remove "the SSH host keys" "$os"/etc/ssh/ssh_host_*
    remove "what an earlier install has left" "$os/curtin" "$os"/var/lib/cloud/instance* "$os/var/lib/cloud/seed" \
        "$os/etc/cloud/cloud-init.disabled" "$os/etc/cloud/cloud.cfg.d/99-installer.cfg" \
        "$os/etc/cloud/cloud.cfg.d/subiquity-disable-cloudinit-networking.cfg" "$os"/etc/netplan/00-installer-config*.yaml
    [ ! -s "$os/etc/machine-id" ] || repaired "emptied /etc/machine-id"
    [ ! -L "$os/etc/machine-id" ] || rm "$os/etc/machine-id"
    : >"$os/etc/machine-id"
    # The templates of packer-maas leave users with published passwords, who may use sudo.
    if rewrite "$os/etc/shadow" sed -E 's/^([^:]*):([^!*])/\1:!\2/'; then repaired "locked the passwords"; fi
}

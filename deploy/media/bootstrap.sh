# Makes the Debian 12 that debian.sh and rescue.sh start from. This file is sourced after `begin` of assemble.sh.
#
# The packages come from $MIRROR, else from the archive of this host's apt, else from debootstrap's default.

# archive_of LABEL: prints the URL of the archive of Debian with this label, if apt reads one by HTTP.
archive_of() {
    { apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Label: $1" | grep -m 1 '^https\?://'; } 2>/dev/null || true
}

# logged COMMAND…: shows the output of a command only if it fails, and then ends the script.
logged() { "$@" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }; }

# bootstrap ROOT PACKAGE…: installs these packages, which must include an SSH server. The result has no host key and
# no machine id, because many machines start from it.
bootstrap() {
    local root=$1 archive=${MIRROR:-$(archive_of Debian)} security name
    name=$(basename "$0" .sh)
    shift
    [ "$(id -u)" = 0 ] || { echo "$name: debootstrap needs root; run this command again with sudo" >&2; exit 1; }
    echo "$name: downloading and unpacking Debian 12 with debootstrap; this takes some minutes"
    [ -n "${http_proxy:-}" ] || eval "$(apt-config shell 'export http_proxy' Acquire::http::Proxy 2>/dev/null)"
    logged debootstrap --variant=minbase --components=main,non-free-firmware bookworm "$root" ${archive:+"$archive"}
    security=$(archive_of Debian-Security)
    [ -z "$security" ] ||
        echo "deb $security bookworm-security main non-free-firmware" >"$root/etc/apt/sources.list.d/security.list"

    # debootstrap knows neither security updates nor virtual packages, so apt does the rest. It starts no service.
    echo "$name: installing $*"
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
    local apt=(env -u TMPDIR LC_ALL=C DEBIAN_FRONTEND=noninteractive chroot "$root" apt-get --yes --no-install-recommends
        -o Acquire::Retries=3 -o Acquire::Languages=none -o DPkg::Options::=--force-unsafe-io)
    logged "${apt[@]}" update
    logged "${apt[@]}" upgrade
    logged "${apt[@]}" install "$@"
    logged "${apt[@]}" clean
    rm "$root/usr/sbin/policy-rc.d"

    # Everybody on the boot network can read the result, so it must not have the password of a mirror.
    find "$root/etc/apt" -name '*.list' -exec sed -i 's,://[^/]*@,://,' {} +
    rm -rf "$root"/var/lib/apt/lists/* "$root/var/log/bootstrap.log"

    rm -f "$root"/etc/ssh/ssh_host_* "$root/var/lib/dbus/machine-id"
    : >"$root/etc/machine-id"
    echo localhost >"$root/etc/hostname"
    # Only ed25519, because such a key is made fast.
    echo 'HostKey /etc/ssh/ssh_host_ed25519_key' >"$root/etc/ssh/sshd_config.d/host-key.conf"
    mkdir -p -m 700 "$root/root/.ssh"
}

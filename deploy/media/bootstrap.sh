# Makes the Debian 12 that debian.sh and rescue.sh start from. This file is sourced after target.sh and `begin`.
#
# The packages come from $MIRROR, else from the archive of this host's apt, else from debootstrap's default.

DEBIAN_KEYRING=/usr/share/keyrings/debian-archive-keyring.gpg

# archive_of LABEL: prints the URL of the archive of Debian with this label, if apt reads one by HTTP.
archive_of() {
    { apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Label: $1" | grep -m 1 '^https\?://'; } 2>/dev/null || true
}

# logged COMMAND…: shows the output of a command only if it fails, and then ends the script.
logged() { "$@" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }; }

# install_packages ROOT ARCHIVE SECURITY PACKAGE…: makes a system of the host's own architecture. SECURITY is the line
# of a sources.list for the security updates, or empty.
install_packages() {
    local root=$1 archive=$2 security=$3
    shift 3
    echo "$name: downloading and unpacking Debian 12 with debootstrap; this takes some minutes"
    [ -n "${http_proxy:-}" ] || eval "$(apt-config shell 'export http_proxy' Acquire::http::Proxy 2>/dev/null)"
    logged debootstrap --variant=minbase --components=main,non-free-firmware bookworm "$root" ${archive:+"$archive"}
    [ -z "$security" ] || echo "$security" >"$root/etc/apt/sources.list.d/security.list"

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
}

# unpack_packages ROOT ARCHIVE SECURITY PACKAGE…: the same for another architecture. The scripts of its packages cannot
# run on this host, so `configure_unpacked` does what the system needs of them.
unpack_packages() (
    local root=$1 archive=$2 security=$3 package
    shift 3
    [ -n "$archive" ] || { echo "$name: apt knows no archive of Debian; name one with --mirror" >&2; exit 1; }
    echo "$name: downloading and unpacking Debian 12 for $debian_arch, with $*"
    local sources=("deb $archive bookworm main non-free-firmware" ${security:+"$security"})
    logged private_apt "$work/system-apt" "${sources[@]/#deb/deb [signed-by=$DEBIAN_KEYRING]}"
    logged apt-get install --yes --download-only '?essential' '?priority(required)' usr-is-merged "$@"

    mkdir -p "$root"/usr/{bin,sbin,lib} "$root/var/lib/dpkg"/{info,updates}
    ln -s usr/{bin,sbin,lib} "$root"
    echo 1 >"$root/var/lib/dpkg/info/format"
    for package in "$work"/system-apt/cache/archives/*.deb; do unpack_package "$root" "$package"; done
    printf '%s\n' "${sources[@]}" >"$root/etc/apt/sources.list"
    configure_unpacked "$root"
)

# unpack_package ROOT FILE: unpacks a package, and records it as installed, so that apt can add others on the machine.
unpack_package() {
    local database=$1/var/lib/dpkg id
    id=$(dpkg-deb --field "$2" Package)
    [ "$(dpkg-deb --field "$2" Multi-Arch)" != same ] || id+=:$debian_arch
    dpkg-deb --fsys-tarfile "$2" |
        tar --extract --directory "$1" --keep-directory-symlink --numeric-owner --verbose --quoting-style=literal |
        sed 's,^\./$,./.,; s,^\.,,; s,/$,,' >"$database/info/$id.list"
    dpkg-deb --info "$2" md5sums >"$database/info/$id.md5sums" 2>/dev/null || true
    { dpkg-deb --field "$2" && printf 'Status: install ok installed\n\n'; } >>"$database/status"
}

# configure_unpacked ROOT: sets up accounts, logins, SSH, TLS, and the usual names of programs.
configure_unpacked() (
    local file pair
    cd "$1"
    cp usr/share/base-passwd/passwd.master etc/passwd
    cp usr/share/base-passwd/group.master etc/group
    printf '%s:*:%s:65534::%s:/usr/sbin/nologin\n' sshd 100 /run/sshd tcpdump 101 /nonexistent >>etc/passwd
    # The groups that the rules of udev name.
    printf '%s:*:%s:\n' input 101 kvm 102 render 103 sgx 104 >>etc/group
    sed 's/:.*/:*:1:0:99999:7:::/' etc/passwd | install -m 640 -g 42 /dev/stdin etc/shadow
    sed -i 's/:\*:/:x:/' etc/passwd

    for file in auth account session session-noninteractive; do
        echo "${file%-*} required pam_unix.so" >"etc/pam.d/common-$file"
    done
    echo 'password required pam_unix.so yescrypt' >etc/pam.d/common-password
    : >etc/environment
    : >etc/default/locale
    : >etc/fstab
    cp usr/share/libc-bin/nsswitch.conf usr/share/base-files/profile usr/share/debianutils/shells etc/
    cp usr/share/base-files/dot.profile root/.profile
    cp usr/share/base-files/dot.bashrc root/.bashrc
    cp usr/share/openssh/sshd_config etc/ssh/
    cat usr/share/ca-certificates/mozilla/*.crt >etc/ssl/certs/ca-certificates.crt

    mkdir -p mnt media opt srv usr/local/{bin,sbin} etc/mdadm
    rm -rf var/run var/lock
    ln -s /run /run/lock var/
    ln -s ../proc/self/mounts etc/mtab
    for pair in awk:mawk which:which.debianutils pager:less editor:nano vi:vim.tiny; do
        ln -sf "${pair#*:}" "usr/bin/${pair%:*}"
    done
)

# bootstrap ROOT PACKAGE…: installs these packages, which must include an SSH server. The result has no host key and
# no machine id, because many machines start from it.
bootstrap() {
    local root=$1 archive=${MIRROR:-$(archive_of Debian)} security name method=install_packages
    name=$(basename "$0" .sh)
    shift
    [ "$(id -u)" = 0 ] || { echo "$name: the files of a system must belong to root; run this command again with sudo" >&2; exit 1; }
    security=$(archive_of Debian-Security)
    [ "$debian_arch" = amd64 ] || method=unpack_packages
    $method "$root" "$archive" "${security:+deb $security bookworm-security main non-free-firmware}" "$@"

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

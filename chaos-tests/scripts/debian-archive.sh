# Gets packages of another Debian release from the archive that this host uses. Source it after assemble.sh. Nothing is
# installed.

# apt_of SUITE: from now on apt-get sees only that release, and no installed packages. Its lists and packages are in
# $work.
apt_of() {
    local archive
    archive=$(env -u APT_CONFIG apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' \
        'Label: Debian' 'Component: main' | head -n 1)
    [ -n "$archive" ] || { echo "$0: apt knows no archive of Debian: add one and run apt-get update" >&2; exit 1; }
    rm -rf "$work/apt"
    mkdir -p "$work"/apt/{lists,cache}/partial
    : >"$work/apt/status"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $1 main" >"$work/apt/sources.list"
    cat >"$work/apt/apt.conf" <<CONF
Dir::Etc::SourceList "$work/apt/sources.list";
Dir::Etc::SourceParts "-";
Dir::State "$work/apt";
Dir::State::Status "$work/apt/status";
Dir::Cache "$work/apt/cache";
Acquire::Languages "none";
Acquire::Retries "3";
APT::Install-Recommends "false";
APT::Sandbox::User "root";
CONF
    export APT_CONFIG=$work/apt/apt.conf
    apt-get update -qq
}

# unpack_root DIR PACKAGE…: unpacks packages and their dependencies into a root in which they can run. It sets up only
# what Python, logins and TLS need.
unpack_root() {
    local root=$1 package
    shift
    mkdir -p "$root"/usr/{bin,sbin,lib,lib64} "$root"/etc/network/interfaces.d
    ln -s usr/{bin,sbin,lib,lib64} "$root"
    apt-get install -qq --yes --download-only base-passwd bash ca-certificates coreutils dash debianutils findutils grep \
        hostname login mawk passwd sed util-linux "$@" >/dev/null
    for package in "$work"/apt/cache/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar --extract --directory "$root" --keep-directory-symlink
    done
    for package in passwd group; do cp "$root/usr/share/base-passwd/$package.master" "$root/etc/$package"; done
    cat "$root"/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
    ln -s mawk "$root/usr/bin/awk"
    ln -s which.debianutils "$root/usr/bin/which"
    echo 'source /etc/network/interfaces.d/*' >"$root/etc/network/interfaces"
}

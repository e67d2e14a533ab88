# install_packages PACKAGE…: installs those that are missing.
install_packages() (
    export DEBIAN_FRONTEND=noninteractive
    for package; do
        shift
        dpkg-query --show --showformat '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || set -- "$@" "$package"
    done
    [ $# -gt 0 ] || exit 0
    # Unlike `install`, this does not wait for a lock.
    poll 300 "apt-get update" outside apt-get -qq -o APT::Update::Error-Mode=any update
    outside apt-get -y -o DPkg::Lock::Timeout=600 -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold \
        --no-install-recommends install "$@"
)

#!/usr/bin/env bash
# Installs what building, the demo and the tests need on Debian 12 beside git, make, Rust and Node.js.
#
# Says what apt-get will do before it does it, and does nothing when all is there. Without apt, it names what is missing.
# `setup.sh build` installs only what compiling needs. The other lists add to that:
#
#   simulated, demo   the demo with simulated machines, and with virtual ones
#   gate, all         the tests of `make check`, and all tests
#   try-os            `make try-os`
#   package           the .deb and the RPM
#   cross             the agent for arm64
#   bench             what Muster is measured beside
#
# It removes no package. If Debian's QEMU conflicts with a package of the host, qemu.sh unpacks it into the cache.
set -euo pipefail
PATH=$PATH:${XDG_CACHE_HOME:-$HOME/.cache}/muster/qemu/bin

build=(
    g++             # RocksDB is C++
    libclang-dev    # bindgen reads RocksDB's C header with it
)
package=(
    xz-utils        # packs the .deb
    python3         # gathers the pages of the manual for mdBook
    rpm
)
cross=(
    gcc-aarch64-linux-gnu
    libc6-dev-arm64-cross
)
simulated=(
    util-linux      # unshare and flock
    mount
    iproute2        # namespaces, bridge, taps
    curl            # an HTTP and TFTP client
)
demo=(
    "${simulated[@]}"
    qemu-system-x86 # the machines that boot
    ipxe            # first-stage loaders: undionly.kpxe, snponly.efi, ipxe.efi
    ipxe-qemu       # the PXE ROM of an emulated network card
    ovmf            # UEFI firmware
    e2fsprogs       # make the small disk image that a machine installs
    dosfstools
    mtools
    binutils
    openssh-client  # makes the key that the machine gets
    grub-common     # makes boot loaders: another one for networks, and those of images that are installed
    grub-efi-amd64-bin # the parts of such boot loaders
    grub-pc-bin
)
gate=(
    "${simulated[@]}"
    ipxe            # the loaders that nodes serve
    python3         # runs the suites
    python3-venv    # holds the linters, and the tools that check the OpenAPI document
    rsync           # copies a build for the suites
    xz-utils        # packs the .deb
    isc-dhcp-client # dhclient
    nftables        # faults: cut links, silenced services
    wget            # fetches secrets as installers do
    shellcheck      # lints the tasks for Kubernetes
    atftp           # a TFTP client that negotiates block and window size
    netbase         # /etc/services, without which atftp does not know its port
    tftp-hpa        # the TFTP client that most people have
    dosfstools      # EFI system partitions of images
    mtools
    xorriso         # make the ISOs that tests serve
    genisoimage
    gpg             # sign the mirrors of the tests
    gpg-agent
    gpgv            # check those signatures
    sqv
    zstd            # packs root archives
    libcap2-bin     # gives a file in one a capability
    debootstrap     # clean Debians to install the package in, or to install on machines
    openssh-client  # reaches them
    systemd-container # starts them
    jq              # the examples of the API use it
    openssl         # prints the fingerprint that a login must show
    zsh             # shells whose completion is tested
    fish
    ipmitool        # checks the controller that the tests bring for cipher suite 17
    webhook         # the hook of a power driver
    wakeonlan       # sends the packet that ours must equal
    squashfs-tools  # packs the rescue system and diskless images
    acl             # removes what a squashfs cannot hold
)
suites=(
    rpm             # builds and tests the RPM
    qemu-system-arm # arm64 machines, and their firmware
    qemu-efi-aarch64
    pxelinux        # another loader for BIOS, and the modules that it loads
    syslinux-common
    grub-efi-amd64-signed # another loader for UEFI, as it is
    chromium        # opens the console
    libnss3-tools   # makes it trust the CA of a test
    fonts-inter     # the type in its pictures
    prometheus      # scrapes nodes of the tests; promtool checks deploy/monitoring
    isc-dhcp-server # servers whose leases Muster takes over, and gives back
    kea-dhcp4-server
    kea-dhcp-ddns-server
    isc-dhcp-relay  # relays DHCPv6
    radvd           # an IPv6 router beside the nodes
    dnsmasq-base
    tcpdump         # captures what they answer
    bind9-dnsutils  # dig
    bind9           # these three take the DNS updates of a zone
    knot
    pdns-server
    pdns-backend-sqlite3
    sqlite3
    fdisk           # partitions an image of the tests
    kmod            # lists the drivers of the rescue system, for arm64
    qemu-utils      # converts images
    skopeo          # these two flatten container images
    umoci
    buildah         # builds the image of the manual
    docker-registry # serves it
    cpio            # packs the initrd of diskless machines
    tang            # these two unlock encrypted machines
    swtpm
    rsyslog         # receives the audit record
    rsyslog-gnutls
    openipmi        # ipmi_sim, the controller of a machine
    dpkg-dev        # makes the repository of the machines that run Kubernetes
    rclone          # takes backups off a node
    ansible-core    # upgrades nodes, and reads the inventory
)
try_os=(
    openssh-client  # logs in to the installed OS
    slirp4netns     # lets its installer reach a mirror
    nftables
    gpgv            # checks the signatures of install media
    debootstrap     # these build the medium of `image`
    dosfstools
    mtools
    fdisk
    squashfs-tools
    zstd
)
bench=(
    etcd-server     # three of them, on ports of their own
    kea-dhcp4-server # alone and as a pair, in namespaces
    nginx-light     # of the files that machines fetch, by HTTP
    aria2 mktorrent udpcast # of an image for a rack
    bmap-tools pigz # of an image for one disk
    tftpd-hpa       # the same by TFTP
    dnsmasq-base    # the same, and DNS
    dnsperf         # asks it and Muster for names
    linux-perf      # counts what a lease costs
    xorriso         # makes the ISO that Muster serves
    iproute2        # the namespaces
)

case "${1:-all}" in
    build) wanted=("${build[@]}") ;;
    package) wanted=("${build[@]}" "${package[@]}") ;;
    cross) wanted=("${build[@]}" "${cross[@]}") ;;
    simulated) wanted=("${build[@]}" "${simulated[@]}") ;;
    bench) wanted=("${build[@]}" "${bench[@]}") ;;
    try-os) wanted=("${build[@]}" "${demo[@]}" "${try_os[@]}") ;;
    demo) wanted=("${build[@]}" "${demo[@]}") ;;
    gate) wanted=("${build[@]}" "${gate[@]}") ;;
    all) wanted=("${build[@]}" "${demo[@]}" "${gate[@]}" "${try_os[@]}" "${suites[@]}") ;;
    *) echo "usage: $0 [build|simulated|demo|gate|all|try-os|package|cross|bench]" >&2; exit 2 ;;
esac

# A program that shows that a package is there, however it was installed. Other packages must come from Debian,
# because the tests use their files at Debian's paths.
declare -A signs=(
    [g++]=c++ [xz-utils]=xz [python3]=python3 [rsync]=rsync [rpm]=rpmbuild [util-linux]=unshare [mount]=mount
    [qemu-system-x86]=qemu-system-x86_64 [qemu-system-arm]=qemu-system-aarch64 [iproute2]=ip [curl]=curl
    [nftables]=nft [wget]=wget [shellcheck]=shellcheck [jq]=jq [openssl]=openssl [zsh]=zsh [fish]=fish
    [xorriso]=xorriso [gpg]=gpg [gpgv]=gpgv [openssh-client]=ssh [tcpdump]=tcpdump [ansible-core]=ansible-playbook
)

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

# bindgen loads the library from one of these places. It also needs clang's own headers, which may be packaged apart.
has_libclang() {
    local directory
    compgen -G '/usr/lib*/clang/*/include/stdbool.h' >/dev/null || [ -n "${LIBCLANG_PATH:-}" ] || return 1
    for directory in ${LIBCLANG_PATH:+"$LIBCLANG_PATH"} /usr/lib64 /usr/lib /usr/local/lib /usr/lib*/llvm*/lib*; do
        ! compgen -G "$directory/libclang.so*" >/dev/null || return 0
    done
    return 1
}

# It is not installed from here, because the packages of distributions are too old.
check_node() {
    local needed=26 found
    if ! found=$(node --version 2>/dev/null) || ! command -v npm >/dev/null; then
        echo "setup: Node.js or npm is missing; install Node.js $needed or later, which builds the console" >&2
        exit 1
    fi
    ! printf '%s\n' $needed "${found#v}" | sort --version-sort --check=quiet || return 0
    echo "setup: Node.js $found is too old for the console; install $needed or later" >&2
    exit 1
}

installed() {
    if [ "$1" = libclang-dev ] && has_libclang; then
        return 0
    elif [ -n "${signs[$1]:-}" ] && PATH=$PATH:/usr/sbin:/sbin command -v "${signs[$1]}" >/dev/null; then
        return 0
    fi
    has_apt && [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

check_node
missing=()
for package in "${wanted[@]}"; do
    [[ " ${missing[*]} " = *" $package "* ]] || installed "$package" || missing+=("$package")
done
[ ${#missing[@]} -gt 0 ] || exit 0

if ! has_apt; then
    echo "setup: this host has no apt. Install these with its package manager; the names are Debian's:" >&2
    for package in "${missing[@]}"; do
        echo "  $package${signs[$package]:+, for the program ${signs[$package]}}" >&2
    done
    if command -v dnf >/dev/null; then
        echo "setup: for the build and the demo, run: sudo dnf install gcc-c++ clang-devel iproute util-linux /usr/bin/curl" >&2
    fi
    [[ ${1:-} =~ ^(build|simulated)$ ]] ||
        echo "setup: the build, the demo and \`cargo test\` work on any Linux; the other tests need Debian 12" >&2
    exit 1
fi

if [ "$(id -u)" -ne 0 ]; then
    echo "setup: some packages are missing; run: sudo apt-get install ${missing[*]}" >&2
    exit 1
fi

export DEBIAN_FRONTEND=noninteractive LC_ALL=C
apt=(apt-get -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3)
install=("${apt[@]}" install --yes --no-install-recommends --no-install-suggests)

echo "setup: about to install with apt-get: ${missing[*]}"
# A list that cannot be refreshed (a third party's, say) is no reason to stop: the install will tell.
"${apt[@]}" update -qq || echo "setup: apt-get update had problems; going on with the lists at hand" >&2

# Prints the packages that apt-get would remove to install these.
in_the_way() { "${install[@]}" --simulate "$@" | sed -n 's/^Remv \([^ ]*\).*/\1/p' | xargs; }

# A package of another origin can be in the way, such as qemu-utils from backports beside qemu-system from stable.
rest=()
for package in "${missing[@]}"; do
    if [[ $package = qemu-system-* ]] && removed=$(in_the_way "$package") && [ -n "$removed" ]; then
        echo "setup: $package conflicts with $removed, so it is unpacked into the cache instead"
        "$(dirname "${BASH_SOURCE[0]}")/qemu.sh" "$package"
    else
        rest+=("$package")
    fi
done
missing=("${rest[@]}")
[ ${#missing[@]} -gt 0 ] || exit 0

removed=$(in_the_way "${missing[@]}")
if [ -n "$removed" ]; then
    echo "setup: nothing was installed, because apt-get would have to remove: $removed" >&2
    echo "setup: if you can do without these, run: apt-get install --no-install-recommends ${missing[*]}" >&2
    exit 1
fi
install+=(--no-remove)

# Nothing that is installed here is to run by itself: the tests and benchmarks start what they need,
# on networks of their own. policy-rc.d keeps packages from starting their services now.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
    trap 'rm -f "$policy"' EXIT
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
fi
"${install[@]}" -qq "${missing[@]}" >/dev/null
# And this keeps them from starting when the system does. Those that ran before are left alone.
if command -v systemctl >/dev/null; then
    for pair in docker-registry:docker-registry tang:tangd.socket bind9:named knot:knot pdns-server:pdns rsyslog:rsyslog openipmi:openipmi ipmitool:ipmievd webhook:webhook prometheus:prometheus etcd-server:etcd isc-dhcp-server:isc-dhcp-server isc-dhcp-relay:isc-dhcp-relay kea-dhcp4-server:kea-dhcp4-server kea-dhcp-ddns-server:kea-dhcp-ddns-server nginx-light:nginx tftpd-hpa:tftpd-hpa; do
        [[ " ${missing[*]} " != *" ${pair%:*} "* ]] || systemctl disable --quiet "${pair#*:}" || true
    done
fi
echo "setup: done"

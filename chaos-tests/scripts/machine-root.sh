# Functions for the scripts that make a Debian for the machines of kubernetes-machine.sh. They work on the folder `root`.
# shellcheck disable=SC2154 # The calling script sets root and work.

quietly() { "$@" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; exit 1; }; }
in_root() { quietly chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@"; }

# bootstrap [OPTION…]: a minimal Debian 12. The options go to debootstrap.
bootstrap() {
    quietly debootstrap --variant=minbase "$@" bookworm "$root"
    echo 'APT::Install-Recommends "false";' >"$root/etc/apt/apt.conf.d/lab"
    echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/lab"
}

# make_repository PACKAGE…: makes /srv/packages the only source of packages, so that apt works without a network.
make_repository() {
    in_root apt-get clean
    in_root apt-get install --yes --download-only "$@"
    mkdir -p "$root/srv/packages"
    mv "$root"/var/cache/apt/archives/*.deb "$root/srv/packages"
    (cd "$root/srv/packages" && dpkg-scanpackages . >Packages 2>/dev/null)
    echo 'deb [trusted=yes] file:/srv/packages ./' >"$root/etc/apt/sources.list"
    in_root apt-get update
}

# install_stopped PACKAGE…: installs them, and starts no service.
install_stopped() {
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod 755 "$root/usr/sbin/policy-rc.d"
    in_root apt-get install --yes "$@"
    rm "$root/usr/sbin/policy-rc.d"
}

# The kernel is that of the host: its settings, modules, devices and clock are not for a machine to change.
leave_kernel_alone() {
    local unit
    for unit in systemd-{modules-load,binfmt,udevd,timesyncd,pstore,random-seed}.service \
        systemd-journald-audit.socket sys-kernel-{config,debug,tracing}.mount dev-hugepages.mount \
        getty.target console-getty.service timers.target; do
        ln -sf /dev/null "$root/etc/systemd/system/$unit"
    done
    mkdir -p "$root/etc/modprobe.d" "$root/etc/systemd/journald.conf.d"
    printf 'install %s /bin/true\n' overlay br_netfilter >"$root/etc/modprobe.d/lab.conf"
    printf '[Journal]\nReadKMsg=no\nAudit=\n' >"$root/etc/systemd/journald.conf.d/lab.conf"
}

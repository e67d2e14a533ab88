# The architecture of the machines that a medium is built for: $MUSTER_ARCH, which is x86_64 by default, or arm64. This
# file is sourced after assemble.sh. The host is x86_64, and runs no program of arm64.
# shellcheck disable=SC2034,SC2154 # Shares variables with assemble.sh and the scripts that source both.

# Kernels for arm64 are named `Image`, so that older content packs do not take such a medium for one of x86_64.
case ${MUSTER_ARCH:-x86_64} in
    x86_64) debian_arch=amd64 efi_arch=x64 kernel_name=vmlinuz ;;
    arm64) debian_arch=arm64 efi_arch=aa64 kernel_name=Image ;;
    *) echo "$(basename "$0"): MUSTER_ARCH must be x86_64 or arm64" >&2; exit 2 ;;
esac

# find_agent: sets $AGENT, if that is empty, to the agent of this clone or of the package, and $agent_sum to its digest.
# Ends the script unless it is a static program of this version for the machines.
find_agent() {
    local suffix='' machine=X86-64 headers
    [ "$debian_arch" = amd64 ] || suffix=-arm64 machine=AArch64
    [ -n "${AGENT:-}" ] || for AGENT in {"$(dirname "${BASH_SOURCE[0]}")/../../target/bin",/usr/lib/muster}/muster-agent$suffix; do
        [ ! -e "$AGENT" ] || break
    done
    need readelf:binutils
    headers=$(LC_ALL=C readelf --file-header --program-headers "$AGENT" 2>/dev/null) || true
    if [[ $headers != *"$machine"* || $headers = *INTERP* ]] || ! grep -aqF 'muster-agent download' "$AGENT"; then
        echo "$AGENT is not this version's agent as a static program for ${MUSTER_ARCH:-x86_64};" \
            "get it from the release, or in a clone of Muster run: make agent$suffix" >&2
        exit 2
    fi
    agent_sum=$(sha256sum <"$AGENT")
    export AGENT
}

# private_apt DIR [SOURCE…]: from now on apt sees only packages for the machines, and none as installed. They come from
# these lines of a sources.list, or else from the sources of the host. Its lists and packages are in DIR.
private_apt() {
    local state=$1
    shift
    mkdir -p "$state"/{lists,cache/archives}/partial
    : >"$state/status"
    cat >"$state/apt.conf" <<CONF
APT::Architecture "$debian_arch";
APT::Architectures { "$debian_arch"; };
Dir::State "$state";
Dir::State::Status "$state/status";
Dir::Cache "$state/cache";
Acquire::Languages "none";
Acquire::Retries "3";
APT::Install-Recommends "false";
APT::Sandbox::User "root";
CONF
    if [ $# -gt 0 ]; then
        printf '%s\n' "$@" >"$state/sources.list"
        printf 'Dir::Etc::SourceList "%s";\nDir::Etc::SourceParts "-";\n' "$state/sources.list" >>"$state/apt.conf"
    fi
    export APT_CONFIG=$state/apt.conf
    apt-get update -qq
}

# use_target_packages: from now on `unpack` gets packages for the machines. The apt of the host is not changed.
use_target_packages() {
    # A source of a third party may have nothing for arm64. If a package is missing, its download says so.
    [ "$debian_arch" = amd64 ] || private_apt "$work/apt" || true
}

# begin_target_initramfs KERNEL: as begin_initramfs, for the machines. $busybox is still one that runs on the host.
begin_target_initramfs() {
    if [ "$debian_arch" = amd64 ]; then
        begin_initramfs "$1"
        return
    fi
    local unpacked=$work/kernel
    unpack "$work/host" busybox-static
    busybox=$(find "$work/host" -path '*/bin/busybox')
    use_target_packages
    version=$(LC_ALL=C apt-cache depends "$1" | sed -n 's/^ *Depends: linux-image-\([0-9].*\)/\1/p' | head -n 1) || true
    [ -n "$version" ] || { echo "$0: apt does not find the package $1; check that its sources have arm64" >&2; exit 1; }
    echo "downloading linux-image-$version and busybox-static with apt-get (unpacked, not installed)"
    unpack "$unpacked" "linux-image-$version" busybox-static
    # Releases after Debian 12 have everything in /usr, and compressed modules.
    [ -e "$unpacked/bin" ] || ln -s usr/bin usr/lib "$unpacked"
    root=$work/root kernel=$unpacked/boot/vmlinuz-$version modules=$unpacked/lib/modules/$version
    find "$modules" -name '*.ko.xz' -exec "$busybox" unxz {} +
    "$busybox" depmod -b "$unpacked" "$version"
    mkdir -p "$root"/{bin,dev,proc,sys,etc,tmp}
    install -m 755 "$unpacked/bin/busybox" "$root/bin/busybox"
    write_start
}

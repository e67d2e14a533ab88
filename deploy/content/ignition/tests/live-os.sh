# shellcheck shell=sh
# Stand-ins for the programs of the live OS, on top of those in common/tests/machine.sh.

# The first download of each file breaks off.
curl() {
    case $* in */report*) printf '%s\n' "$*" >>/reports; return ;; */meta-data*) meta_data; return ;; esac
    while [ "$1" != -o ]; do shift; done
    [ -e "$2" ] || { echo part >"$2"; return 18; }
    cp "/files/${3##*/}" "$2" 2>/dev/null || { echo 'curl: (22) The requested URL returned error: 403' >&2; return 22; }
}
efibootmgr() {
    case ${1:-} in
        '') printf 'BootCurrent: 0002\nBootOrder: 0007,0002,0001\nBoot0001* Fedora\tHD(1)\n'
            printf 'Boot0007* %s\tHD(2)\n' 'Fedora CoreOS' 'Flatcar Container Linux' ;;
        -o) echo "$2" >/order ;;
        *) echo "efibootmgr $*" >>/commands ;;
    esac
}
env() { "$@"; }
lbzip2() { bzcat "$2"; }
lsblk() {
    for device; do :; done
    grep -s "^NAME=\"$device" /files/labels || true
}
systemctl() { echo "systemctl $*" >>/commands; }

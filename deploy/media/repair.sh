# Repairs the image that is the root folder. root-archive.sh runs this with busybox in a chroot, and has put the scripts into /proc.
#
#   repair.sh root|diskless FAMILY IS_CONTAINER
#
# It prints the repairs, and writes /proc/facts, /proc/faults and /proc/kernels. There is no /dev/null. No command may look up a
# user or a group by name, because that would load the image's libraries.
# shellcheck disable=SC2034 # Shares variables with the files that it sources.
set -eu
use=$1 family=$2 is_container=$3 os='' units=/etc/systemd/system
# shellcheck source=shared-repairs.sh
. /proc/shared-repairs.sh
# shellcheck source=repair-cloud-init.sh
. /proc/repair-cloud-init.sh
# shellcheck source=repair-keys.sh
. /proc/repair-keys.sh
# shellcheck source=repair-network.sh
. /proc/repair-network.sh

fact() { echo "$1: $2" >>/proc/facts; }

# fault TEXT…: the text follows the name of the image.
fault() { echo "$*" >>/proc/faults; }

# exists PATH…: whether one of them does.
exists() {
    local path
    for path; do [ ! -e "$path" ] || return 0; done
    return 1
}

# unit_file UNIT: prints its path, or fails.
unit_file() {
    local folder
    for folder in $units /usr/lib/systemd/system /lib/systemd/system; do
        [ ! -s "$folder/$1" ] || { echo "$folder/$1" && return; }
    done
    return 1
}

has_unit() { [ -n "$(unit_file "$1")" ]; }

is_enabled() { ! is_masked "$1" && exists $units/*.wants/"$1"; }

# setting KEY FILE: prints the values of a key in a unit or a similar file.
setting() { sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" "$2" | tr -d "\"'\r"; }

# link_unit UNIT: makes the links of `systemctl enable`.
link_unit() {
    local file name
    file=$(unit_file "$1") && ! is_masked "$1" && ! is_enabled "$1" || return 0
    for name in $(setting WantedBy "$file"); do
        mkdir -p "$units/$name.wants"
        ln -sf "$file" "$units/$name.wants/$1"
    done
    for name in $(setting Alias "$file"); do [ -L "$units/$name" ] || ln -sf "$file" "$units/$name"; done
}

enable_unit() {
    local file name
    unmask "$1"
    file=$(unit_file "$1") && ! is_enabled "$1" || return 0
    for name in "$1" $(setting Also "$file"); do link_unit "$name"; done
    ! is_enabled "$1" || repaired "enabled $1"
}

# A removed kernel leaves its folder behind, with the lists of depmod or a vendor's drivers.
has_modules() { exists "/usr/lib/modules/$1/modules.builtin" "/lib/modules/$1/modules.builtin"; }

list_kernels() {
    local file version
    for file in /boot/vmlinuz-* /usr/lib/modules/*/vmlinuz /lib/modules/*/vmlinuz; do
        version=${file#/boot/vmlinuz-} version=${version%/vmlinuz} version=${version##*/}
        if [ -f "$file" ] && has_modules "$version"; then echo "$version"; fi
    done | grep -Ex '[1-9][0-9A-Za-z.+_~-]*' | sort -u
}

# GRUB offers each kernel in /boot, and no other.
repair_boot() {
    local file version
    [ ! -L /boot ] || fault "has a link in place of the folder /boot; build it with a folder"
    [ -L /boot ] || mkdir -p /boot
    for file in /boot/vmlinuz-*; do
        grep -qxF -e "${file#/boot/vmlinuz-}" /proc/kernels || remove "a rescue kernel, or one without modules" "$file"
    done
    while read -r version; do
        [ -d /boot ] && [ ! -f "/boot/vmlinuz-$version" ] || continue
        file=/usr/lib/modules/$version/vmlinuz
        [ -f "$file" ] || file=${file#/usr}
        rm -f "/boot/vmlinuz-$version"
        cp -p "$file" "/boot/vmlinuz-$version"
        repaired "copied the kernel $version to /boot"
    done </proc/kernels
}

# File systems of other hosts and in memory stay, and so do bind mounts.
repair_fstab() {
    # shellcheck disable=SC2016 # A program for awk.
    local is_local='$1 !~ /^#/ && ($2 == "/" || $3 == "swap" || $3 == "zfs" ||
        $1 ~ /^(\/[^\/]|"?(PART)?(UUID|LABEL)=|ID=)/ && $3 != "gpfs" && $4 !~ /(^|,)(r?bind|_netdev)(,|$)/)'
    [ -f /etc/fstab ] || return 0
    awk "$is_local"' { print "repaired: removed a disk of the builder from /etc/fstab:", $1, $2 }' /etc/fstab
    rewrite /etc/fstab awk "!($is_local)" || true
}

# A boot would wait for these disks. With `nofail`, the unit is meant for machines that may lack the disk.
repair_mount_units() {
    local link name file
    for link in "$units"/*.mount "$units"/*.swap "$units"/*/*.mount "$units"/*/*.swap; do
        name=${link##*/}
        file=$(unit_file "$name") || continue
        setting What "$file" | grep -Eq '^(/dev/|(PART)?(UUID|LABEL)=)' || continue
        ! setting Options "$file" | grep -Eq '(^|,)(nofail|r?bind|_netdev)(,|$)' || continue
        remove "the unit for a disk of the builder; add the option nofail to keep it" "$units/$name" "$units"/*/"$name" \
            "$units/${name%.*}.automount" "$units"/*/"${name%.*}.automount"
    done
}

note_selinux() {
    local mode policy
    [ -f /etc/selinux/config ] || return 0
    mode=$(setting SELINUX /etc/selinux/config | awk 'END { print tolower($1) }')
    policy=$(setting SELINUXTYPE /etc/selinux/config | awk 'END { print $1 }')
    exists "/etc/selinux/${policy:-targeted}"/policy/policy.* || return 0
    case $mode in enforcing | permissive) fact selinux "$mode" ;; esac
}

: >/proc/facts
: >/proc/faults
mkdir -p $units
undo_container "$is_container"
# Diskless machines would keep these files, and systemd takes some of them as the marks of a container.
[ ! -d /run ] || find /run -mindepth 1 -maxdepth 1 -exec rm -rf {} +
set_missing_locale
forget_builder
list_kernels >/proc/kernels
[ "$use" = diskless ] || repair_boot
repair_fstab
repair_mount_units
repair_cloud_init
repair_network
repair_keys
note_selinux

# Finds out what the unpacked image in $root has. root-archive.sh sources this file. It goes by a list of paths, and follows no link.
# shellcheck disable=SC2034,SC2154 # Shares variables with root-archive.sh and target.sh.

list_root() { find "$root" -mindepth 1 -printf '%P\n' >"$work/paths"; }

# has PATTERN: whether a path in the image matches. Programs and libraries may be below /usr.
has() { grep -Eaq "^(usr/)?($1)\$" "$work/paths"; }

find_family() {
    if has etc/debian_version; then
        family=debian grub=grub
    elif has etc/redhat-release; then
        family=el grub=grub2
    elif has '[^/]+/etc/os-release'; then
        refuse "$source_name has its files in a folder; pack it again with: tar -C FOLDER --numeric-owner --xattrs -czf root.tar.gz ."
    else
        refuse "$source_name has no root file system of the Debian or the RHEL family"
    fi
    case $debian_arch in
        amd64) loader=lib64/ld-linux-x86-64.so.2 efi_platform=x86_64-efi ;;
        arm64) loader=lib/ld-linux-aarch64.so.1 efi_platform=arm64-efi ;;
    esac
    has $loader || refuse "$source_name is not for ${MUSTER_ARCH:-x86_64}; name its architecture with --arch"
}

# tool WORD PATTERN…: adds the word to $tools if the image has all these paths.
tool() {
    local pattern
    for pattern in "${@:2}"; do has "$pattern" || return 0; done
    tools+=("$1")
}

find_tools() {
    local opener=share/initramfs-tools/hooks/cryptroot unlocker=share/initramfs-tools/hooks/clevis
    # The install prefers dracut, whose initramfs has systemd.
    ! has bin/dracut || opener='(bin|lib/systemd)/systemd-cryptsetup' unlocker='lib/dracut/modules.d/[0-9]+clevis/module-setup.sh'
    tools=()
    tool bios "s?bin/$grub-install" lib/grub/i386-pc/kernel.img
    case $family in
        debian) tool uefi 's?bin/grub-install' "lib/grub/$efi_platform/kernel.img" ;;
        el) tool uefi "boot/efi/EFI/[a-z]+/grub$efi_arch.efi" ;;
    esac
    tool shim "lib/shim/shim$efi_arch.efi.signed.*|boot/efi/EFI/[a-z]+/shim$efi_arch.efi"
    tool mdadm 's?bin/mdadm'
    tool lvm2 's?bin/lvm'
    tool cryptsetup 's?bin/cryptsetup' "$opener"
    tool xfsprogs 's?bin/xfs_repair'
    tool clevis bin/clevis-luks-bind "$unlocker"
    tool clevis-tpm2 bin/clevis-encrypt-tpm2 bin/tpm2_createprimary
    tool dracut bin/dracut
    tool setfiles 's?bin/setfiles'
    tool networkd lib/systemd/system/systemd-networkd.service
    tool network-manager lib/systemd/system/NetworkManager.service
    # ifupdown2 makes bonds and VLANs by itself.
    tool ifenslave 'etc/network/if-pre-up.d/ifenslave|share/ifupdown2/addons/bond.py'
    tool vlan 'etc/network/if-pre-up.d/vlan|share/ifupdown2/addons/vlan.py'
    tool net-tools 's?bin/route'
}

# Sorts versions as RPM does: first the part before the dash. A number is newer than a word, and a word newer than nothing.
sort_like_rpm() {
    awk '{
        rest = $0; key = ""
        sub(/\.(x86_64|aarch64)/, "", rest)
        while (match(rest, /[0-9]+|[A-Za-z]+|[~-]/)) {
            part = substr(rest, RSTART, RLENGTH); rest = substr(rest, RSTART + RLENGTH)
            if (part == "~") key = key "0"
            else if (part == "-") key = key "1"
            else if (part ~ /^[0-9]/) key = key "3" substr("00000000000000000000", length(part) + 1) part
            else key = key "2" part "!"
        }
        print key "1", $0
    }' | sort | cut -d ' ' -f 2
}

# Sorts versions as Debian's GRUB does, for which a release candidate is older than its release.
sort_like_grub() { sed -E 'h; s/[._-](pre|rc|test|git|old|trunk)/~\1/g; G; s/\n/ /' | sort -k 1,1V | cut -d ' ' -f 2; }

choose_kernel() {
    local kernels
    if [ "$family" = el ]; then kernels=$(sort_like_rpm); else kernels=$(sort_like_grub); fi <"$work/found-kernels"
    # The oldest one decides which features the file systems may have.
    kernel=$(head -n 1 <<<"$kernels")
    # A kernel for debugging boots only if there is no other.
    [ "$use" = root ] || kernel=$({ grep -Ev '[.+-](debug|dbg)$' <<<"$kernels" || echo "$kernels"; } | tail -n 1)
}

refuse_faults() {
    local lacking=() faults
    [ -n "$kernel" ] || lacking+=("a kernel in /boot with its modules (install linux-image-$debian_arch or kernel; give packer-maas one with -var kernel=PACKAGE)")
    if [ "$use" = diskless ]; then
        has lib/systemd/systemd || lacking+=("systemd")
    else
        has 's?bin/(update-initramfs|dracut)' || lacking+=("initramfs-tools or dracut")
        [[ " ${tools[*]} " =~ \ (bios|uefi)\  ]] && has "s?bin/$grub-mkconfig" || lacking+=("GRUB")
        # Packages of Debian do not bring an init into a container image.
        [ -z "$is_container" ] || has 's?bin/init' || lacking+=("an init (install systemd-sysv or systemd)")
    fi
    has bin/cloud-init || lacking+=("cloud-init")
    faults=$(
        [ ${#lacking[@]} = 0 ] || echo "lacks $(printf '%s, ' "${lacking[@]}")so it would not boot or admit anybody; build it with these"
        [[ $kernel != [1-3].* ]] || echo "has the kernel $kernel, which cannot mount the file systems that Muster makes; use a disk image for such an OS"
        cat "$work/found-faults"
    )
    [ -z "$faults" ] || refuse "$(while read -r fault; do echo "$source_name $fault"; done <<<"$faults")"
}

# Each file takes whole blocks of 4 KiB, but none for its holes.
folder_sizes() {
    find "$root" -mindepth 1 -printf '%s %k %P\n' |
        awk '{ split($3, steps, "/"); blocks[steps[1]] += int((($1 > $2 * 1024 + 1048576 ? $2 * 1024 : $1) + 4095) / 4096) }
            END { for (folder in blocks) if (folder ~ /^[a-z0-9_-]+$/) printf "%d /%s\n", blocks[folder] / 256, folder }' |
        sort -rn | awk 'NR <= 8 { printf "%s%s=%s", (NR > 1 ? " " : ""), $2, $1 }'
}

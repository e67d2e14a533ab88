{#- Labels the files of an OS that has SELinux. The running kernel needs none for that. -#}
selinux_setting() { sed -n "s/^[[:space:]]*$1=[\"']\{0,1\}\([A-Za-z0-9_.-]*\).*/\1/p" /target/etc/selinux/config | tail -n 1; }

# Prints the file systems that this install has made. A kept disk that it has recognised keeps its labels.
new_file_systems() {
    cat "$muster_storage/erased/mounts"
    while read -r line; do
        grep -qxF "$line" "$muster_storage/kept/recognised" || echo "$line"
    done <"$muster_storage/kept/mounts"
}

# A file that is written after this has no label.
label_files() {
    [ -e /target/etc/selinux/config ] && [ "$(selinux_setting SELINUX)" != disabled ] || return 0
    policy=$(selinux_setting SELINUXTYPE) view=/run/muster-labels
    contexts=/etc/selinux/${policy:-targeted}/contexts/files/file_contexts
    [ -e "/target$contexts" ] && in_target sh -c 'command -v setfiles' >/dev/null || return 0
    tell "labelling the files for SELinux"
    rm -f /target/.autorelabel
    # Each is mounted once more, alone, so that the folders below other mounts are seen too.
    new_file_systems | while read -r mount device type; do
        case $type in swap | vfat) continue ;; esac
        mkdir -p "/target$view$mount"
        mount -t "$type" "$device" "/target$view$mount"
        in_target setfiles -F -m -r $view "$contexts" "$view${mount%/}" </dev/null
        umount "/target$view$mount"
    done
}

# Lets cloud-init run, and take its settings from Muster. repair.sh sources this file.
# shellcheck disable=SC2154 # Shares variables with repair.sh.

# In the image's own settings, these win over Muster's seed, hide it, or give all machines one name or one host key.
overriding='network|datasource|datasource_list|manual_cache_clean|allow_userdata|preserve_hostname|hostname|fqdn|ssh_keys'

# sift_settings kept|dropped FILE: prints the lines of a YAML map that stay, or the keys that go. A key's value ends at the next line
# with the key's indentation that is no entry of a list. The values in `harmless` are those that Muster needs.
sift_settings() {
    awk -v wanted="$1" -v keys="^[\"']?($overriding)[\"']?[ \t]*:" '
        BEGIN { harmless = "^(preserve_hostname: *[Ff]alse|datasource_list: .NoCloud, None.)[ \r]*$" }
        !/^[ \t\r]*(#|$)/ && !/^(---|%)/ {
            match($0, /^ */)
            if (!begun++) top = RLENGTH
            line = substr($0, top + 1)
            if (RLENGTH <= top && line !~ /^(-([ \r]|$)|[]}])/) {
                dropping = line ~ keys && line !~ harmless
                if (dropping && wanted == "dropped") { sub(/[ \t]*:.*/, "", line); print line }
            }
        }
        wanted == "kept" && !dropping' "$2"
}

repair_settings() {
    local file keys
    for file in /etc/cloud/cloud.cfg /etc/cloud/cloud.cfg.d/*.cfg; do
        [ -f "$file" ] || continue
        if grep -Ev '^[[:space:]]*(#|$)|^---[[:space:]]*$' "$file" | head -n 1 | grep -Eq '^(---)?[[:space:]]*[{]'; then
            ! grep -Eq "(^|[{,[:space:]])[\"']?($overriding)[\"']?[[:space:]]*:" "$file" ||
                fault "has settings in braces in $file, which may override Muster's; write each key at the start of a line, or remove the file"
            continue
        fi
        keys=$(sift_settings dropped "$file" | tr -d "\"'" | xargs)
        [ -n "$keys" ] || continue
        rewrite "$file" sift_settings kept
        repaired "removed from $file what would override Muster's settings: $keys"
    done
}

repair_cloud_init() {
    local unit file
    repair_settings
    # With data/upgraded-network, cloud-init leaves the network alone. `sem` has the modules that run only once.
    remove "the state of cloud-init" /var/lib/cloud/data/* /var/lib/cloud/sem/*
    remove "the mask of cloud-init's generator" /etc/systemd/system-generators/cloud-init-generator
    unmask cloud-init.target cloud-config.target
    for unit in cloud-init-main cloud-init-local cloud-init-network cloud-init cloud-config cloud-final; do enable_unit $unit.service; done
    # Kernel arguments win over all files. Installers copy their own into the OS.
    for file in /etc/default/grub /etc/default/grub.d/*.cfg; do
        if rewrite "$file" sed -E "/^[[:space:]]*GRUB_CMDLINE_LINUX/ { :again
            s/([ \"'])(cloud-init=disabled|(network-config|ds|ci\.ds|ci\.datasource)=(\\\\\"[^\"]*\"|[^ \"']*))/\1/; t again; }"; then
            repaired "removed the kernel arguments for cloud-init from $file"
        fi
    done
}

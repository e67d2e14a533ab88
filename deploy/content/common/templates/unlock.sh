{#- Binds LUKS volumes by Clevis, as the param `install-unlock` says. It needs common/report.sh. -#}
{%- set servers = params["install-unlock"].tang or [] -%}
{%- set pins = {"tpm2": {} } if params["install-unlock"].tpm else {} -%}
{%- if servers -%}
    {%- set tang = [{"url": server.url | trim_end(pat="/"), "thp": server.thumbprint} for server in servers] -%}
    {%- set pins = {...pins, "sss": {"t": 1, "pins": {"tang": tang} } } -%}
{%- endif -%}
# Any one of the Tang servers is enough. With a TPM too, both are needed.
muster_unlock_policy={{ {"t": pins | length, "pins": pins} | json | shell }}

muster_unlock_fault() {
    echo "$1" >&2
    muster_report failed "$1"
    exit 1
}

# muster_check_unlock: fails, and reports why, if no binding could be made.
muster_check_unlock() (
    {%- if params["install-unlock"].tpm %}
    [ -e /dev/tpmrm0 ] ||
        muster_unlock_fault "This machine has no TPM 2.0; turn it on in the firmware, or change the param install-unlock. Nothing was erased."
    {%- endif %}
    {%- for server in tang or [] %}
    url={{ server.url | shell }}
    case $(curl -gs --noproxy '*' -m 20 --retry 3 -o /dev/null -w '%{http_code}' "$url/adv/"{{ server.thp | shell }}) in
        200) ;;
        404) muster_unlock_fault "The Tang server $url has no key with the thumbprint in the param install-unlock; see tang-show-keys. Nothing was erased." ;;
        *) muster_unlock_fault "The Tang server $url does not answer; start it, or change the param install-unlock. Nothing was erased." ;;
    esac
    {%- endfor %}
)

# muster_luks_devices ROOT: prints the encrypted devices of the OS at ROOT.
muster_luks_devices() {
    sed -n 's/^[^# ][^ ]* \+UUID=\([^ ]*\).*/\1/p' "$1/etc/crypttab" | while read -r uuid; do blkid -c /dev/null -l -o device -t "UUID=$uuid"; done
}

muster_bound_slots() { chroot "$1" clevis luks list -d "$2" </dev/null 2>/dev/null | sed -n 's/^\([0-9]\+\): .*/\1/p'; }

# muster_bind_device ROOT DEVICE KEY_FILE. A kept disk loses its earlier bindings only when the new one has worked.
muster_bind_device() (
    [ "$(blockdev --getro "$2")" = 0 ] || mdadm --readwrite "$2" || exit
    earlier=$(muster_bound_slots "$1" "$2")
    # With -y, Clevis would not check the thumbprints.
    chroot "$1" clevis luks bind -k - -d "$2" sss "$muster_unlock_policy" <"$3" || exit
    slot=$(muster_bound_slots "$1" "$2" | grep -vxF "${earlier:-none}") || exit
    chroot "$1" clevis luks pass -d "$2" -s "$slot" </dev/null |
        chroot "$1" cryptsetup open --test-passphrase --key-slot "$slot" --key-file - "$2" || exit
    for slot in $earlier; do chroot "$1" clevis luks unbind -f -d "$2" -s "$slot" </dev/null || exit; done
)

# muster_bind_volumes ROOT KEY_FILE: binds each encrypted volume of the OS at ROOT, with the Clevis of that OS, and tests it.
muster_bind_volumes() (
    unset http_proxy HTTP_PROXY all_proxy ALL_PROXY
    resolver=$1/etc/resolv.conf
    if [ -e "$resolver" ] || [ -L "$resolver" ]; then mv "$resolver" "$resolver.own"; fi
    cat /etc/resolv.conf >"$resolver" || true
    touch "$1/etc/crypttab"
    [ "$(muster_luks_devices "$1" | wc -l)" = "$(grep -c '^[^# ]' "$1/etc/crypttab")" ] ||
        muster_unlock_fault "Not all volumes in the crypttab of the new OS were found by their UUID, so they cannot be bound by Clevis."
    for device in $(muster_luks_devices "$1"); do
        muster_bind_device "$1" "$device" "$2" ||
            muster_unlock_fault "The binding of $device by Clevis does not work; check the param install-unlock, and the console of the installer."
    done
    rm "$resolver"
    if [ -e "$resolver.own" ] || [ -L "$resolver.own" ]; then mv "$resolver.own" "$resolver"; fi
)

# Prints the network with which this installer has reached the Tang servers, as arguments of dracut.cmdline(7).
muster_unlock_network() (
    own='ip|ifname|bond|vlan|rd\.route|rd\.driver\.pre|bootdev|nameserver|muster\.ipv6'
    if grep -qw BOOTIF /proc/cmdline; then
        own='nameserver|muster\.ipv6'
        nic=$(ip -o address show scope global | sed -n '1s/^[0-9]*: \([^ ]*\).*/\1/p')
        echo "BOOTIF=01-$(tr : - <"/sys/class/net/$nic/address") ip={{ "dhcp6" if ipv6 else "dhcp" }}"
    fi
    tr ' ' '\n' </proc/cmdline | grep -E "^($own)=" || true
)

# Prints the kernel arguments with which dracut opens all encrypted volumes of the OS at ROOT.
muster_luks_arguments() {
    for device in $(muster_luks_devices "$1"); do
        echo "rd.luks.uuid=$(blkid -s UUID -o value "$device")"
        case $device in /dev/md*) mdadm --detail --export "$device" | sed -n 's/^MD_UUID=/rd.md.uuid=/p' ;; esac
    done | paste -sd ' '
}

# muster_unlock_by_dracut ROOT: sets up the next initramfs. The network is not on the kernel's line, where cloud-init would take it.
muster_unlock_by_dracut() (
    mkdir -p "$1/etc/dracut.conf.d"
    echo 'add_dracutmodules+=" clevis "' >"$1/etc/dracut.conf.d/muster-unlock.conf"
    {%- if servers %}
    echo "kernel_cmdline+=\" rd.neednet=1 $(muster_unlock_network | paste -sd ' ') \"" >>"$1/etc/dracut.conf.d/muster-unlock.conf"
    # NetworkManager would keep the connection of the initramfs in place of its own profiles.
    mkdir -p "$1/etc/NetworkManager/conf.d"
    printf '%s\n' '[device-muster-unlock]' 'keep-configuration=no' 'allowed-connections=except:origin:nm-initrd-generator' \
        >"$1/etc/NetworkManager/conf.d/muster-unlock.conf"
    {%- endif %}
)

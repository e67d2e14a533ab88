# UEFI boot entries for an OS that Muster has installed. Some firmware boots no disk without an entry.
# shellcheck shell=dash

ENTRY_LABEL='Installed by Muster'

# uefi_loader DIR: prints the loader on the EFI system partition that is mounted there. The fallback loader comes late,
# because shim's fallback would add an entry of its own, ahead of the network.
uefi_loader() (
    cd "$1" || exit 1
    case $(uname -m) in aarch64) arch=aa64 ;; *) arch=x64 ;; esac
    for pattern in ".*/shim$arch" "boot/boot$arch" ".*/grub$arch" "systemd/systemd-boot$arch"; do
        find . -maxdepth 3 -type f | grep -ix "\./efi/$pattern\.efi" | sort
    done | sed -n '1{s/^\.//; s,/,\\,g; p}' | grep .
)

# Prints the numbers of the entries that Muster has made.
own_uefi_entries() { efibootmgr | cut -f 1 | sed -n "s/^Boot\([0-9A-F]\{4\}\)[* ] $ENTRY_LABEL\$/\1/p"; }

# replace_uefi_entry DISK PARTITION_NUMBER LOADER: replaces the entry of an earlier install. The new one follows the
# one that has booted the installer, and all others keep their order.
replace_uefi_entry() (
    for entry in $(own_uefi_entries); do efibootmgr --quiet --delete-bootnum --bootnum "$entry"; done
    order=,$(efibootmgr | sed -n 's/^BootOrder: //p'),
    efibootmgr --quiet --create-only --write-signature --disk "$1" --part "$2" --loader "$3" --label "$ENTRY_LABEL" || exit 1
    added=$(own_uefi_entries | paste -s -d ,)
    current=$(efibootmgr | sed -n 's/^BootCurrent: //p')
    case $order in
        *",$current,"*) order=$(echo "$order" | sed "s/,$current,/&$added,/") ;;
        *) order=$order$added ;;
    esac
    efibootmgr --quiet --bootorder "$(echo "$order" | sed 's/^,*//; s/,*$//')"
)

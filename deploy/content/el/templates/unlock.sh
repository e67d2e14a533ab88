{#- Binds the encrypted volumes in %post. The script of %pre has written common/unlock.sh to a file. -#}
. /tmp/muster/unlock.sh
{% include "common/secret.sh" -%}
{#- The last option of el/encryption is the passphrase, quoted for the shell. -#}
options=$(muster_secret encryption)
(umask 077 && eval "printf %s ${options#*--passphrase=}" >/tmp/muster/passphrase)
muster_bind_volumes /mnt/sysroot /tmp/muster/passphrase
rm /tmp/muster/passphrase
muster_unlock_by_dracut /mnt/sysroot
{#- The OS itself would ask for the other volumes before it has a network. grubby drops the values that it is not given again. #}
present=$(chroot /mnt/sysroot grubby --info=ALL | grep -oE 'rd\.(luks|md)\.uuid=[^ "]+' || true)
wanted=$({ echo "$present"; muster_luks_arguments /mnt/sysroot; } | tr ' ' '\n' | sort -u | xargs)
chroot /mnt/sysroot grubby --update-kernel=ALL --args="$wanted"
chroot /mnt/sysroot dracut --force --regenerate-all

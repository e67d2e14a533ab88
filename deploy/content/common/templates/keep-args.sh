{#- Gives `arguments` to the kernels of the system in which it runs. Installers would break the quotes in them. -#}
if command -v grubby >/dev/null; then
    grubby --update-kernel=ALL --args={{ arguments | shell }} --no-etc-grub-update
    [ ! -e /etc/default/grub ] || echo {{ ('GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX "' ~ (arguments | shell)) | shell }} >>/etc/default/grub
else
    mkdir -p /etc/default/grub.d
    echo {{ ('GRUB_CMDLINE_LINUX_DEFAULT="$GRUB_CMDLINE_LINUX_DEFAULT "' ~ (arguments | shell)) | shell }} >/etc/default/grub.d/99-muster.cfg
    update-grub
fi

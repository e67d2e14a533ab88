{%- set arguments %}{% include "common/kernel-args" %}{% endset -%}
{%- set has_network = params.network and not params["network-hook"] -%}
{%- set installer_args %}{% include "common/installer-args" %}{% endset -%}
#!/bin/bash
labels='LABEL="(boot|root)"'
entry='Fedora CoreOS'
esp=2
loader='\EFI\fedora\shim{{ "aa64" if medium.arch == "arm64" else "x64" }}.efi'

prepare() {
    [ "$sector_size" = 512 ] || [ -d /sys/firmware/efi ] ||
        refuse "$disk has $sector_size-byte sectors, from which Fedora CoreOS boots only with UEFI; switch the firmware to UEFI"
{% if has_network %}{% include "common/connections.sh" %}
{% endif -%}
}

# The live OS contains the images for both sector sizes.
write_disk() {
    coreos-installer install "$disk" --offline --ignition-file config.ign
{%- if arguments %} --append-karg={{ arguments | shell }}{% endif %}
{#- The profile of a bond has the name that its primary NIC has in the live OS, so the NICs must keep their names. #}
{%- for word in installer_args | split(pat=" ") %}
    {%- if has_network and word is starting_with(pat="ifname=") %} --append-karg={{ word | shell }}{% endif %}
{%- endfor %}
{%- if has_network %} --copy-network --network-dir etc/NetworkManager/system-connections{% endif %}
}

{% include "ignition/install.sh" -%}

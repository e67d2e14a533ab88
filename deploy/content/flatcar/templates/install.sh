#!/bin/bash
labels='LABEL="(ROOT|OEM|EFI-SYSTEM)"|PARTLABEL="(USR-A|USR-B|OEM)"'
entry='Flatcar Container Linux'
esp=1
loader='\EFI\boot\boot{{ "aa64" if medium.arch == "arm64" else "x64" }}.efi'
image=flatcar_production_image.bin.bz2

prepare() {
    [ "$sector_size" = 512 ] ||
        refuse "$disk has $sector_size-byte sectors, but Flatcar's image needs 512; choose another disk with install-disk"
    download "$image"{% for url in medium.urls %} {{ url | shell }}{% endfor %}
    bytes=$(set -o pipefail; lbzip2 -cd "$image" | wc -c) || refuse "$image is damaged; add the install media again"
    [ "$((bytes / 512))" -le "$(cat "/sys/block/${disk#/dev/}/size")" ] ||
        refuse "$disk is smaller than the image of $((bytes / 1000000)) MB; choose another disk with install-disk"
}

write_disk() {
    flatcar-install -d "$disk" -f "$image" -i config.ign
}

{% include "ignition/install.sh" -%}

# A release sets `release`.
family: true
arches:
  # The ISOs are not in the apt archive, and those for arm64 have mirrors of their own.
  x86_64:
    arch: amd64
    efi: x64
    efi_folder: EFI
    grub: x86_64
    mirror: ubuntu-releases
    below: ""
    download_site: https://releases.ubuntu.com
  arm64:
    arch: arm64
    efi: aa64
    efi_folder: efi
    grub: arm64
    mirror: ubuntu-cdimage
    below: /release
    download_site: https://cdimage.ubuntu.com/releases
forms:
  - volume: '^Ubuntu-Server ${release}\b.* ${arch}'
    has:
      .disk/info: ['^Ubuntu-Server ${release}\b.* ${arch}']
    # The GRUB with which the ISO boots has no network drivers.
    extract:
      grubnet.efi:
        folder: pool/main/g/grub2-signed
        package: grub-efi-${arch}-signed_*.deb
        file: usr/lib/grub/${grub}-efi-signed/grubnet${efi}.efi.signed
    boot: {kernel: casper/vmlinuz, initrds: [casper/initrd], shim: "${efi_folder}/boot/boot${efi}.efi", grub: grubnet.efi}
    version:
      - {file: .disk/info, find: '^Ubuntu-Server ([\d.]+)'}
      - {volume: '^Ubuntu-Server ([\d.]+)'}
fetch:
  listed:
    mirror: ${mirror}
    folder: ${release}${below}
    sums: SHA256SUMS
    signatures: [.gpg]
    iso: ubuntu-${release}*-live-server-${arch}.iso

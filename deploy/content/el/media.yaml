# A system sets three patterns: `product` and `release` for .treeinfo, and `volume`, whose groups are the version.
family: true
arches:
  x86_64: {arch: x86_64, shim: BOOTX64.EFI, grub: grubx64.efi}
  arm64: {arch: aarch64, shim: BOOTAA64.EFI, grub: grubaa64.efi}
forms:
  - volume: ${volume}
    has:
      .treeinfo: ['^(family|name) = ${product}$', '^version = ${release}\b', '^arch = ${arch}(_v2)?$']
    boot:
      kernel: images/pxeboot/vmlinuz
      initrds: [images/pxeboot/initrd.img]
      shim: EFI/BOOT/${shim}
      grub: EFI/BOOT/${grub}
    version:
      # The section [header] has a version too: that of the format.
      - {file: .treeinfo, find: '^\[(?:general|release)\]\n(?:[^\[\n].*\n)*?version = (\S+)'}
      - {volume: "${volume}"}
    facts:
      # A boot ISO has none.
      repositories: {folders_with: repodata/repomd.xml}
      # AlmaLinux has a build for older processors, with folders of its own on the mirrors.
      arch: {volume: '(x86_64_v2)'}

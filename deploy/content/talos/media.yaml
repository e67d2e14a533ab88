arches:
  x86_64: {arch: amd64, header: '(?s)\A.{514}HdrS'}
  arm64: {arch: arm64, header: '(?s)\AMZ.{62,254}PE\x00\x00\x64\xaa'}
forms:
  # The files of a release.
  - has: {"initramfs-${arch}.xz": []}
    boot: {kernel: "vmlinuz-${arch}", initrds: ["initramfs-${arch}.xz"]}
  # The files of the Image Factory.
  - has: {"initramfs-${arch}.xz": []}
    boot: {kernel: "kernel-${arch}", initrds: ["initramfs-${arch}.xz"]}
  # The ISO. Only the header of its kernel tells the architecture.
  - has:
      boot/grub/grub.cfg: ['talos\.platform=']
      boot/vmlinuz: ["${header}"]
    boot: {kernel: boot/vmlinuz, initrds: [boot/initramfs.xz]}

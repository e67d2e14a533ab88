arches:
  x86_64: {arch: amd64}
  arm64: {arch: arm64}
forms:
  # The files of a release.
  - has: {"initramfs-${arch}.xz": []}
    boot: {kernel: "vmlinuz-${arch}", initrds: ["initramfs-${arch}.xz"]}
  # The files of the Image Factory.
  - has: {"initramfs-${arch}.xz": []}
    boot: {kernel: "kernel-${arch}", initrds: ["initramfs-${arch}.xz"]}

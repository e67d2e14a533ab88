arches: {x86_64: {}}
forms:
  - boot: {kernel: memtest.efi, bios_kernel: memtest.bin}
keyrings: [/usr/share/keyrings/debian-archive-keyring.gpg]
fetch:
  apt:
    origin: Debian
    host_suites: [bullseye, bookworm, trixie, forky, duke, sid, oldstable, stable, testing, unstable]
    suite: bookworm
    files:
      memtest.efi: memtest86+x64.efi
      memtest.bin: memtest86+x64.bin
    package: {index: main/binary-amd64/Packages, name: memtest86+, folder: boot}

# A release sets `release` and `suite`.
family: true
arches:
  x86_64: {arch: amd64, efi: x64, cd: install.amd}
  arm64: {arch: arm64, efi: aa64, cd: install.a64}
vars:
  kernel: '([1-9]\.\d+\.\d+[-+.a-z0-9]*-${arch}) \(debian-kernel@'
forms:
  # What `media add` fetches.
  - boot: {kernel: linux, initrds: [initrd.gz], shim: "bootnet${efi}.efi", grub: "grub${efi}.efi"}
    facts:
      form: netboot
      suite: ${suite}
      kernel: {file: linux, find: "${kernel}"}
  # An unpacked netboot.tar.gz.
  - has:
      version.info: ['^Debian version: +${release} ']
    boot:
      kernel: debian-installer/${arch}/linux
      initrds: ["debian-installer/${arch}/initrd.gz"]
      shim: debian-installer/${arch}/bootnet${efi}.efi
      grub: debian-installer/${arch}/grub${efi}.efi
    version:
      - {file: version.info, find: '^Installer build: +(\S+)'}
    facts:
      form: netboot
      suite: ${suite}
      kernel: {file: "debian-installer/${arch}/linux", find: "${kernel}"}
  # A CD or DVD. Its initrd and its GRUB have no network drivers.
  - name: debian-${release}-${arch}-cd
    volume: '^Debian ${release}\.[\d.]+ ${arch} '
    has:
      .disk/info: ['^Debian GNU/Linux ${release}\..* ${arch} ']
    boot: {kernel: "${cd}/vmlinuz", initrds: ["${cd}/initrd.gz"]}
    version:
      - {file: .disk/info, find: '^Debian GNU/Linux ([\d.]+)'}
      - {volume: '^Debian ([\d.]+)'}
    facts:
      form: cd
      suite: ${suite}
      next: the installer of a CD does not work over the network; run `muster media add debian-${release} --arch ${arch}`
keyrings: [/usr/share/keyrings/debian-archive-keyring.gpg]
fetch:
  apt:
    origin: Debian
    host_suites: [bullseye, bookworm, trixie, forky, duke, sid, oldstable, stable, testing, unstable]
    suite: ${suite}
    files:
      linux: linux
      initrd.gz: initrd.gz
      bootnet${efi}.efi: bootnet${efi}.efi
      grub${efi}.efi: grub${efi}.efi
    images:
      sums: main/installer-${arch}/current/images/SHA256SUMS
      folder: netboot/debian-installer/${arch}
    package:
      index: main/binary-${arch}/Packages
      name: debian-installer-${release}-netboot-${arch}
      folder: usr/lib/debian-installer/images/${release}/${arch}/text/debian-installer/${arch}
    needs:
      index: main/debian-installer/binary-${arch}/Packages
      name: kernel-image-*-di
      fact: kernel

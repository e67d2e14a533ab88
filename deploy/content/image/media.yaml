arches: {x86_64: {kernel: vmlinuz}, arm64: {kernel: Image}}
forms:
  - has: {disk.img.gz: [], about.txt: []}
    boot: {kernel: '${kernel}', initrds: [initrd.img], shim: shim.efi, grub: grub.efi}
    version: [{file: about.txt, find: '(?m)^version: (.+)$'}]
    facts:
      # Only the Debian that Muster builds has this.
      suite: {file: about.txt, find: '(?m)^suite: ([a-z]+)$'}
      # Older media lack this, and cannot use a bond or a VLAN.
      network: {file: about.txt, find: '(?m)^network: ([a-z]+)$'}
      # Older media lack this, and work only with IPv4.
      ipv6: {file: about.txt, find: '(?m)^ipv6: (yes)$'}
fetch: {build: disk}

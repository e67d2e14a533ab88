arches: {x86_64: {kernel: vmlinuz}, arm64: {kernel: Image}}
forms:
  # deploy/media/root-archive.sh says what the facts mean.
  - has: {root.squashfs: [], about.txt: ['diskless_mib: ']}
    boot: {kernel: '${kernel}', initrds: [initrd.img], shim: shim.efi, grub: grub.efi}
    version: [{file: about.txt, find: '(?m)^version: (.+)$'}]
    facts:
      # The size of root.squashfs.
      diskless_mib: {file: about.txt, find: '(?m)^diskless_mib: ([0-9]+)$'}
      # Only the Debian that Muster builds has this.
      suite: {file: about.txt, find: '(?m)^suite: ([a-z]+)$'}
      network: {file: about.txt, find: '(?m)^network: ([a-z]+)$'}
      ipv6: {file: about.txt, find: '(?m)^ipv6: (yes)$'}
      family: {file: about.txt, find: '(?m)^family: (debian|el)$'}
      kernel: {file: about.txt, find: '(?m)^kernel: (\S+)$'}
      # Older media lack these.
      network_by: {file: about.txt, find: '(?m)^network_by: (netplan|network-manager|networkd|ifupdown)$'}
      selinux: {file: about.txt, find: '(?m)^selinux: (enforcing|permissive)$'}
      tools: {file: about.txt, find: '(?m)^tools: (.+)$'}
      # Only for a container image.
      image_digest: {file: about.txt, find: '(?m)^image_digest: (\S+)$'}
      image_id: {file: about.txt, find: '(?m)^image_id: (\S+)$'}
fetch: {build: diskless}

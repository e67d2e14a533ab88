arches: {x86_64: {kernel: vmlinuz}, arm64: {kernel: Image}}
forms:
  - has: {disk.img.zst: [], about.txt: []}
    boot: &boot {kernel: '${kernel}', initrds: [initrd.img], shim: shim.efi, grub: grub.efi}
    version: &version [{file: about.txt, find: '(?m)^version: (.+)$'}]
    facts: &disk_facts
      # Only the Debian that Muster builds has this.
      suite: &suite {file: about.txt, find: '(?m)^suite: ([a-z]+)$'}
      # Older media lack this, and cannot use a bond or a VLAN.
      network: &network {file: about.txt, find: '(?m)^network: ([a-z]+)$'}
      # Older media lack this, and work only with IPv4.
      ipv6: &ipv6 {file: about.txt, find: '(?m)^ipv6: (yes)$'}
  - {has: {disk.img.gz: [], about.txt: []}, boot: *boot, version: *version, facts: *disk_facts}
  # The rescue system installs it. deploy/media/root-archive.sh says what the facts mean.
  - has: {root.archive: [], root.squashfs: [], about.txt: []}
    boot: *boot
    version: *version
    facts:
      suite: *suite
      network: *network
      ipv6: *ipv6
      root: {file: about.txt, find: '(?m)^root: (gzip|xz|zstd|none)$'}
      root_sha256: {file: about.txt, find: '(?m)^root_sha256: ([0-9a-f]{64})$'}
      root_bytes: {file: about.txt, find: '(?m)^root_bytes: ([0-9]+)$'}
      family: {file: about.txt, find: '(?m)^family: (debian|el)$'}
      kernel: {file: about.txt, find: '(?m)^kernel: (\S+)$'}
      tools: {file: about.txt, find: '(?m)^tools: (.+)$'}
      sizes: {file: about.txt, find: '(?m)^sizes: (.+)$'}
      # Older media lack these.
      agent: {file: about.txt, find: '(?m)^agent: (yes)$'}
      network_by: {file: about.txt, find: '(?m)^network_by: (netplan|network-manager|networkd|ifupdown)$'}
      selinux: {file: about.txt, find: '(?m)^selinux: (enforcing|permissive)$'}
      # Only for a container image: the digests of its manifest and of its configuration.
      image_digest: {file: about.txt, find: '(?m)^image_digest: (\S+)$'}
      image_id: {file: about.txt, find: '(?m)^image_id: (\S+)$'}
fetch: {build: disk}

like: el
vars:
  product: AlmaLinux
  release: '10'
  volume: '^AlmaLinux-(10)-(\d+)-${arch}'
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: AlmaLinux-10*-${arch}-boot.iso

like: el
vars:
  product: AlmaLinux
  release: '9'
  volume: '^AlmaLinux-(9)-(\d+)-${arch}'
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: AlmaLinux-9*-${arch}-boot.iso

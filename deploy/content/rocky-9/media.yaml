like: el
vars:
  product: Rocky Linux
  release: '9'
  volume: '^Rocky-(9)-(\d+)-${arch}'
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: Rocky-9*-${arch}-boot.iso

like: el
vars:
  product: AlmaLinux
  release: '9'
  volume: '^AlmaLinux-(9)-(\d+)-${arch}'
  download_site: https://repo.almalinux.org/almalinux/${release}
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: AlmaLinux-9*-${arch}-boot.iso

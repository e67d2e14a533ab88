like: el
vars:
  product: AlmaLinux
  release: '10'
  volume: '^AlmaLinux-(10)-(\d+)-${arch}'
  download_site: https://repo.almalinux.org/almalinux/${release}
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: AlmaLinux-10*-${arch}-boot.iso

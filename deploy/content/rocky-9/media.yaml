like: el
vars:
  product: Rocky Linux
  release: '9'
  volume: '^Rocky-(9)-(\d+)-${arch}'
  download_site: https://download.rockylinux.org/pub/rocky/${release}
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: Rocky-9*-${arch}-boot.iso

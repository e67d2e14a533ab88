like: el
vars:
  product: Rocky Linux
  release: '10'
  volume: '^Rocky-(10)-(\d+)-${arch}'
  download_site: https://download.rockylinux.org/pub/rocky/${release}
fetch:
  listed:
    folder: isos/${arch}
    sums: CHECKSUM
    signatures: [.sig, .asc]
    iso: Rocky-10*-${arch}-boot.iso

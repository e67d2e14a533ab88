like: el
vars:
  product: Fedora
  release: '\d+'
  volume: '^Fedora-[SE]-dvd-${arch}-(\d+)'
fetch:
  listed:
    folder: Everything/${arch}/iso
    sums: Fedora-Everything-*-CHECKSUM
    signatures: [.sig, .asc]
    iso: Fedora-Everything-netinst-*.iso

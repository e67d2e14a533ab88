like: el
vars:
  product: Fedora
  release: '\d+'
  volume: '^Fedora-[SE]-dvd-${arch}-(\d+)'
  # No folder stands for the current release. This is the newest one in tests/syntax.
  download_site: https://dl.fedoraproject.org/pub/fedora/linux/releases/44
fetch:
  listed:
    folder: Everything/${arch}/iso
    sums: Fedora-Everything-*-CHECKSUM
    signatures: [.sig, .asc]
    iso: Fedora-Everything-netinst-*.iso

like: el
vars:
  product: CentOS Stream
  release: '10'
  volume: '^CentOS-Stream-(10)-.*${arch}'
  download_site: https://mirror.stream.centos.org/${release}-stream
fetch:
  listed:
    folder: BaseOS/${arch}/iso
    sums: SHA256SUM
    signatures: [.sig, .asc]
    iso: CentOS-Stream-10-*-${arch}-boot.iso

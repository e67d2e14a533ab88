like: el
vars:
  product: CentOS Stream
  release: '9'
  volume: '^CentOS-Stream-(9)-.*${arch}'
  download_site: https://mirror.stream.centos.org/${release}-stream
fetch:
  listed:
    folder: BaseOS/${arch}/iso
    sums: SHA256SUM
    signatures: [.sig, .asc]
    iso: CentOS-Stream-9-*-${arch}-boot.iso

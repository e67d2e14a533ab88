like: el
vars:
  product: CentOS Stream
  release: '10'
  volume: '^CentOS-Stream-(10)-.*${arch}'
fetch:
  listed:
    folder: BaseOS/${arch}/iso
    sums: SHA256SUM
    signatures: [.sig, .asc]
    iso: CentOS-Stream-10-*-${arch}-boot.iso

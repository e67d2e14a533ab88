like: el
vars:
  product: Red Hat Enterprise Linux
  release: '9'
  volume: '^RHEL-(9)-(\d+)-.*${arch}'

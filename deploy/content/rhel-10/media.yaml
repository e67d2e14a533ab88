like: el
vars:
  product: Red Hat Enterprise Linux
  release: '10'
  volume: '^RHEL-(10)-(\d+)-.*${arch}'

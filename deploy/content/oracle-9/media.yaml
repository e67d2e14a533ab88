like: el
vars:
  product: Oracle Linux( Server)?
  release: '9'
  volume: '^OL-(9)-(\d+)-.*${arch}'

like: el
vars:
  product: Oracle Linux( Server)?
  release: '10'
  volume: '^OL-(10)-(\d+)-.*${arch}'

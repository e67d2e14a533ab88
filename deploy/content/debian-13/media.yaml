like: debian
vars: {release: "13", suite: trixie}

like: ubuntu
vars: {release: "22.04"}

like: ubuntu
vars: {release: "24.04"}

like: ubuntu
vars: {release: "26.04"}

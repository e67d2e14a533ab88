like: debian
vars: {release: "12", suite: bookworm}

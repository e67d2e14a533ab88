{iso: made-up, mirror: null, version: "9.0"}

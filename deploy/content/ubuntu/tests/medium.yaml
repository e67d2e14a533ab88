{iso: made-up, mirror: null}

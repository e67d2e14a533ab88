facts: {suite: bookworm, network: dracut}

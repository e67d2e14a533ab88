facts: {suite: bookworm, network: dracut, ipv6: "yes"}

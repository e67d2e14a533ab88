facts: {network: dracut, ipv6: "yes"}

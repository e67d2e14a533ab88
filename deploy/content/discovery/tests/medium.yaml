facts: {ipv6: "yes"}

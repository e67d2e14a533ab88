facts: {diskless_mib: "300", family: debian, network: dracut, ipv6: "yes"}

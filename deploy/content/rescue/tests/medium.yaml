facts: {network: dracut}

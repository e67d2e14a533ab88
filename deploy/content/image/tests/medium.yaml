facts: {suite: bookworm}

kind: param
name: diskless-host-key
description: >-
  The private SSH host key of a diskless machine, for Ed25519 and without a passphrase. A node makes it at the first boot, and
  deletes it when the machine changes hands. Unset it to get a new one.
secure: true
schema:
  # Each key for Ed25519 without a passphrase begins like this.
  type: string
  pattern: '^-----BEGIN OPENSSH PRIVATE KEY-----\s+b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtz'
  examples: ["-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtzEXAMPLE\n-----END OPENSSH PRIVATE KEY-----\n"]

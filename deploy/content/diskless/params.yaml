kind: param
name: diskless-host-key
description: >-
  The private SSH host key of a diskless machine. A node makes it at the first boot, and each claim and release deletes it. Unset it to get a
  new one.
secure: true
schema:
  type: string
  pattern: '^-----BEGIN [A-Z ]*PRIVATE KEY-----'
  examples: ["-----BEGIN OPENSSH PRIVATE KEY-----\nexample\n-----END OPENSSH PRIVATE KEY-----\n"]

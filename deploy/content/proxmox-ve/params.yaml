kind: param
name: proxmox-country
description: The country of a Proxmox VE host, by which it chooses its Debian mirror. The default is us.
schema: {description: a country code of two letters in lower case, type: string, pattern: '^[a-z]{2}$', examples: [at]}
---
kind: param
name: proxmox-mailto
description: The address to which Proxmox VE sends notifications. The default is root@localhost.
schema:
  description: an email address
  type: string
  pattern: '^[A-Za-z0-9._+-]+@[A-Za-z0-9][A-Za-z0-9.-]*$'
  examples: [ops@example.org]

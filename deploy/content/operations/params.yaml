kind: param
name: erase-method
description: What the task erase does. clear removes signatures and leaves the data. purge makes the data unreadable.
schema: {enum: [clear, purge], examples: [purge]}
---
kind: param
name: erase-disks
description: The serials of the disks to erase. Without it, all disks of the inventory that are built into the machine.
schema: {type: array, minItems: 1, items: {type: string, minLength: 1}, examples: [[S4EVNX0N]]}
---
kind: param
name: burn-in-minutes
description: For how long the task burn-in loads memory, processors and disks. At most six days.
default: 60
schema: {type: integer, minimum: 1, maximum: 8640, examples: [1440]}
---
kind: param
name: bmc-user
description: The user that the task bmc-setup makes in the controller. If it exists, it gets a new password.
default: muster
schema: {type: string, pattern: "^[A-Za-z][A-Za-z0-9_-]{0,15}$", examples: [power]}
---
kind: param
name: ansible-repository
description: The URL of the Git repository for the task ansible-pull.
schema: {type: string, minLength: 1, examples: ["https://git.example.org/site.git"]}
---
kind: param
name: ansible-checkout
description: The branch, tag or commit for the task ansible-pull. Without it, the default branch.
schema: {type: string, examples: [stable]}
---
kind: param
name: ansible-playbook
description: The playbook for the task ansible-pull. Without it, HOSTNAME.yml or local.yml.
schema: {type: string, examples: [site.yml]}
---
kind: param
name: reinstall-bootenv
description: The bootenv that the workflow reinstall installs.
schema: {type: string, minLength: 1, examples: [debian-13]}
---
kind: param
name: update-before
description: A task or workflow that rolling-update and rolling-reboot run on each machine before its turn. Empty for none.
default: ""
schema: {type: string, examples: [drain]}
---
kind: param
name: update-after
description: A task or workflow that rolling-update and rolling-reboot run on each machine after its reboot. Empty for none.
default: ""
schema: {type: string, examples: [check-health]}
---
kind: param
name: no-proxy
description: >-
  The hosts, domains and networks that installers and scripts reach without the proxy of http-proxy. A list, or a text with commas.
schema: {type: [array, string], items: {type: string}, examples: [[.example.org, 10.0.0.0/8]]}

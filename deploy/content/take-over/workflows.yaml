kind: workflow
name: take-over
description: Gives new machines a BMC password, their BIOS settings and their RAID volumes, and boots them into discovery
through_bmc: true
independent: true
steps:
  # New machines serve nobody, so they need not take turns. `--at-once` can lower this number.
  - {workflow: take-over-steps, at_once: 20000}
---
kind: workflow
name: take-over-steps
description: What the workflow take-over does on each machine
steps:
  - bmc_password: true
  # A second run must not restart the machines that were installed since the first.
  - bios: true
    when: params["bios-settings"] and not machine.has_os
  - raid: true
    when: params["raid-volumes"] and not machine.has_os
  - boot: discovery
    when: not machine.has_os

kind: workflow
name: commission
description: Lists and tests the hardware of new machines, all at once, and sets up their controllers
steps:
  # New machines serve nobody, so they need not take turns. An order can lower this number.
  - {workflow: commission-steps, at_once: 20000}
---
kind: workflow
name: commission-steps
description: What the workflow commission does on each machine
steps:
  - boot: rescue
  - task: hardware-report
  - task: burn-in
  - task: bmc-setup
---
kind: workflow
name: reinstall
description: Installs the bootenv of param reinstall-bootenv
steps:
  - install: $reinstall-bootenv
---
kind: workflow
name: rolling-update
description: Updates the packages of one machine after the other, with a hook before and after each
steps:
  - task: $update-before
  - task: update-packages
  - task: $update-after
---
kind: workflow
name: rolling-reboot
description: Reboots one machine after the other, with a hook before and after each. This updates diskless machines.
steps:
  - task: $update-before
  - reboot: true
  - task: $update-after
---
# No step leads back to `local`, so the machine does not boot a disk whose erase has failed.
kind: workflow
name: erase-disks
description: Erases the disks of a machine, and leaves it in the rescue system
steps:
  - boot: rescue
  - task: erase
---
# It repeats the steps, because a role that may use `retire` need not be allowed to use `erase-disks`.
kind: workflow
name: retire
description: Another name for erase-disks. It does not retire the machine
steps:
  - boot: rescue
  - task: erase

# No step leads back to `local`, so the machine does not boot a disk whose erase has failed.
kind: workflow
name: release
description: Erases the disks of a machine by purge, and switches it off
steps:
  - boot: rescue
  - {task: erase, params: {erase-method: purge}}
  - {power: "off", when: machine.has_controller}

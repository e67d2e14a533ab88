# What some Redfish controllers need. All entries that fit a controller count.
#
#   vendor   the start of `Vendor` of the service root, of `Manufacturer` of the system, or of a key of their `Oem`
#   model    a part of `Model` of the system
#   source   where the quirk is described
#
#   boot_mode            whether a request for a network boot leaves out BIOS or UEFI (`omit`), or names it (`firmware`)
#   busy                 words of errors after which a request is sent again
#   serial               the property that has the serial, if it is not `SerialNumber`
#   settings             the path of the settings object, if the controller does not name it
#   reset_by_cycle_secs  a reset hangs the machine, so it is switched off for this long instead
#   staged               words by which a task says that it waits for a restart of the machine
#   post_state           the vendor's property for the POST: its `path`, and its values `running` and `finished`
#   cd_drive             a part of the path of the virtual drives that take a URL
#   cd_target            the boot target of the virtual CD, if the system offers it; otherwise `Cd`
#   event_logs           ids of hardware event logs, the best first; `SEL` and `EventLog` are tried after them
#   spare_firmware       lower-case words in the id or the name of firmware that does not run
#   part_health          the object of the system that has the health of its parts: its `path`, the `suffix` of members
#                        that are plain words, and the members to `skip`
#
# What many vendors need is done for all: the order of attempts with ETags, the settings object, paths with and without
# a slash at the end, sessions, redirects, pages, and reading the state after every answer. Also:
#
# - A 403 for want of a free session (Lenovo), and an override that stays `Disabled`, are tried again.
# - A board of accelerators that is listed as a system (NVIDIA HGX), and members that are gone, are passed over.
# - Kinds of reset are also read from `ActionInfo`. Without `ForceRestart`, the machine is cycled.
# - MACs are the permanent ones and those in use, also from the adapters of the chassis.
# - By IPMI, an answer with cipher suite 3 to a request for 17 is accepted (virtualbmc, pyghmi).

- vendor: Dell
  source: openstack/ironic, drivers/modules/drac; a change of the mode starts a job and one more boot
  boot_mode: omit
- vendor: Dell
  source: openstack/sushy, connector.py; openstack/ironic, drivers/modules/redfish/power.py
  busy: [SYS518, ActionParameterValueConflict]
- vendor: Dell
  source: NVIDIA/libredfish, tests/mockups; `SerialNumber` is that of the board
  serial: SKU
- vendor: Hp
  source: ansible-collections/community.general, issue 3509
  boot_mode: omit
- vendor: Hp
  source: openstack/ironic, drivers/modules/redfish/management.py
  busy: [UnableToModifyDuringSystemPOST]
- vendor: Hp
  source: openstack/sushy, connector.py; it is not ready after the last operation
  busy: [InvalidOperationForSystemState]
- vendor: Supermicro
  source: DMTF/Redfishtool, pull request 106; without a mode it falls back to BIOS
  boot_mode: firmware
- vendor: Ami
  source: DMTF/Redfish-Tacklebox, issue 144; some of them do not name their settings object
  settings: /SD
- vendor: Lenovo
  model: SR675 V3
  source: NVIDIA/libredfish, lenovo.rs; ForceRestart hangs the machine
  reset_by_cycle_secs: 10
- vendor: Dell
  source: dell/iDRAC-Redfish-Scripting; such a job runs at the next start
  staged: [Task successfully scheduled]
- vendor: Lenovo
  source: NVIDIA/libredfish, tests/mockups
  cd_drive: /EXT
- vendor: Supermicro
  source: openstack/sushy, resources/system/system.py
  cd_target: UsbCd
- vendor: Dell
  source: NVIDIA/libredfish, tests/mockups; each `Current-` is also listed as `Installed-`
  spare_firmware: [previous-, current-, available-]
  part_health: {path: /Oem/Dell/DellSystem, suffix: RollupStatus, skip: [RollupStatus, SystemHealthRollupStatus]}
- vendor: Hp
  source: HewlettPackard/ilo-redfish-emulator, mockups
  event_logs: [IML]
  post_state: {path: /Oem/Hpe/PostState, running: InPost, finished: FinishedPost}
  spare_firmware: [redundant system]
  part_health: {path: /Oem/Hpe/AggregateHealthStatus}
- vendor: Lenovo
  source: NVIDIA/libredfish, tests/mockups
  event_logs: [PlatformLog, StandardLog]
  spare_firmware: [backup, pending]
- vendor: Supermicro
  source: NVIDIA/libredfish, tests/mockups
  event_logs: [Log1]
  spare_firmware: [backup, golden, staging]
- vendor: Ami
  source: NVIDIA/libredfish, tests/mockups; it comes before Nvidia, because a DGX fits both
  event_logs: [SEL]
- vendor: Nvidia
  source: NVIDIA/libredfish, tests/mockups
  event_logs: [EventLog]
  spare_firmware: [golden]

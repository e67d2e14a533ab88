# What some Redfish controllers need. All entries that fit a controller count.
#
# docs/reference/bmc-quirks.md describes the keys, and how a site overrides them.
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
  source: DMTF/Redfishtool, pull request 106; without a mode it falls back to BIOS, but an X10 refuses one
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
  model: ARS-111GL-NHR
  source: openstack/sushy, commit 595ffbc; it offers UsbCd, and does not boot from it
  cd_target: Cd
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
- vendor: Dell
  source: dell/iDRAC-Redfish-Scripting, its scripts for updates and for the job queue, and issue 266
  needs_reset: [server reboot pending]
  jobs: /redfish/v1/JobService/Jobs
  bios_job: [BIOS.Setup]
  delete_job: /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellJobService/Actions/DellJobService.DeleteJobQueue
- vendor: Dell
  source: NVIDIA/libredfish, tests/mockups; an id has the version before the separator
  id_separator: "__"
  bmc_firmware: [idrac.embedded, integrated dell remote access, integrated remote access]
- vendor: Dell
  source: NVIDIA/libredfish, tests/mockups; `SerialConsole` is disabled and empty
  unlisted_console: true
- vendor: Dell
  source: dell/iDRAC-Redfish-Scripting, issues 90 and 324; the target `Cd` can mean a physical drive
  cd_drive: VirtualMedia/1
  cd_boot:
    paths: [/Attributes, /Oem/Dell/DellAttributes/iDRAC.Embedded.1]
    attributes: {ServerBoot.1.BootOnce: Enabled, ServerBoot.1.FirstBootDevice: VCD-DVD}
    except_versions: ["6.", "7."]
- vendor: Hp
  source: HewlettPackard/python-redfish-utility, FirmwareUpdateCommand.py, which follows no task
  update_state: {path: /Oem/Hpe/State, result: /Oem/Hpe/Result, idle: Idle, completed: Complete, failed: Error}
  bmc_firmware: [ilo]
- vendor: Lenovo
  source: NVIDIA/libredfish, tests/mockups; it reports no boot progress
  bios_update_needs_restart: true
- vendor: Supermicro
  source: supermicro/redfish, its examples; NVIDIA/libredfish, supermicro.rs and tests/mockups
  bios_update_needs_restart: true
  prefer_upload: true
  upload:
    bios:
      Targets: [$bios]
      "@Redfish.OperationApplyTime": Immediate
      Oem: {Supermicro: {BIOS: {PreserveSMBIOS: true}}}
    bmc:
      Targets: [$manager]
      "@Redfish.OperationApplyTime": Immediate
      Oem: {Supermicro: {BMC: {PreserveCfg: true, PreserveSdr: true, PreserveSsl: true}}}
    other: {Targets: [$component], "@Redfish.OperationApplyTime": Immediate}
  chassis_health: false
- vendor: Ami
  source: NVIDIA/libredfish, tests/mockups; it comes before Nvidia, because a DGX fits both
  bios_update_needs_power_off: true
  bmc_firmware: [hostbmc]
  media_switch: /Oem/Ami/VirtualMedia/RMediaStatus
  chassis_health: false
- vendor: Nvidia
  source: NVIDIA/libredfish, tests/mockups; a GB200 is `OK` although it has critical chassis
  bmc_firmware: [fw_bmc]
  upload:
    bmc: {"@Redfish.OperationApplyTime": Immediate}
  chassis_health: true
- vendor: OpenBMC
  source: openbmc/bmcweb, systems.hpp and update_service.hpp; its health is constant, and its SimpleUpdate does not work
  chassis_health: true
  prefer_upload: true
  upload:
    bios: {Targets: [$component]}
    bmc: {Targets: [$manager], "@Redfish.OperationApplyTime": Immediate}
    other: {Targets: [$component]}
- vendor: Dell
  source: NVIDIA/libredfish, tests/mockups
  write_only_settings: {SetBootOrderFqdd: SetBootOrderEn}
  pxe_settings: '^PxeDev\d+EnDis$'
- vendor: Dell
  source: NVIDIA/libredfish, tests/mockups; the help texts of the attribute registry
  one_time_settings:
    - AuthorizeDeviceFirmware=Enabled
    - EpochUpdate=ChangeToNewRandomOwnerEpoch
    - MemoryTraining=MemoryTrainingOnce
    - OneTimeBootMode
    - OneTimeUefiBootPath
    - OneTimeUefiBootSeqDev
    - PowerCycleRequest=FullPowerCycle
    - SysPrepClean=Yes
    - Tpm2Hierarchy=Clear
    - TpmCommand
    - WorkloadProfile
- vendor: Dell
  source: dell/iDRAC-Redfish-Scripting, ChangeIdracUserPasswordREDFISH.py
  forced_password:
    user: root
    path: /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1
    attribute: Users.2.Password
- vendor: Dell
  source: NVIDIA/libredfish, dell.rs; a job has the id of its controller in its name
  drives_outside_links: true
  raid_job: [RAID., BOSS., AHCI.]
- vendor: Dell
  source: openstack/ironic, release note idrac-add-ehba-support; NVIDIA/libredfish, tests/mockups
  enhanced_hba_mode: {path: /Oem/Dell/DellController/CurrentControllerMode, value: EnhancedHBA}
- vendor: Hp
  source: HewlettPackard/ilo-redfish-emulator, mockups and system_storage_volume_api.py
  pxe_settings: 'NicBoot\d+$'
  devices_found: {path: /Oem/Hpe/DeviceDiscoveryComplete/DeviceDiscovery, value: vMainDeviceDiscoveryComplete}
  volume_name: DisplayName
- vendor: Lenovo
  source: NVIDIA/libredfish, tests/mockups
  pxe_settings: 'IPv[46]PXESupport'
- vendor: Supermicro
  source: NVIDIA/libredfish, tests/mockups
  pxe_settings: 'IPv[46]PXESupport'

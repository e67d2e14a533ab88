"""Has blivet build the storage commands that Muster's %pre has written, and mounts the result below the argument.

This translates only the options that Muster writes, and leaves all decisions to blivet.
"""

import subprocess
import sys
from pathlib import Path
from typing import Any

import blivet
from blivet.devices import LUKSDevice
from blivet.formats import get_format
from blivet.formats.disklabel import DiskLabel
from blivet.partitioning import do_partitioning, grow_lvm
from blivet.size import Size
from pykickstart.parser import KickstartParser
from pykickstart.version import makeVersion

MEMBER_FORMATS = {"raid.": "mdmember", "pv.": "lvmpv"}


def mebibytes(count: int) -> Size:
    return Size(f"{count} MiB")


class Builder:
    def __init__(self, disks: list[str]) -> None:
        blivet.flags.flags.auto_dev_updates = True
        blivet.flags.flags.lvm_devices_file = False
        DiskLabel.set_default_label_type("gpt")
        self.storage = blivet.Blivet()
        self.storage.exclusive_disks = disks
        self.storage.reset()
        self.devices: dict[str, Any] = {}
        for name in disks:
            disk = self.storage.devicetree.get_device_by_name(name)
            self.storage.recursive_remove(disk)
            self.storage.initialize_disk(disk)

    def add(self, make: Any, command: Any, **arguments: Any) -> None:
        """Plans the device of a command, with LUKS between it and its format if the command asks for that."""
        name = command.mountpoint
        types = [found for prefix, found in MEMBER_FORMATS.items() if name.startswith(prefix)]
        mount = name if name.startswith("/") else None
        content = get_format(types[0] if types else command.fstype, mountpoint=mount, mountopts=command.fsopts)
        luks = get_format("luks", passphrase=command.passphrase, luks_version="luks2") if command.encrypted else None
        device = make(**arguments)
        device.format = luks or content
        self.storage.create_device(device)
        if luks:
            device = LUKSDevice(f"luks-{device.id}", fmt=content, parents=[device])
            self.storage.create_device(device)
        self.devices[name] = device

    def plan(self, commands: Any) -> None:
        storage = self.storage
        for part in commands.partition.partitions:
            disks = [storage.devicetree.get_device_by_name(part.disk)] if part.disk else []
            self.add(storage.new_partition, part, size=mebibytes(part.size), grow=part.grow, parents=disks)
        do_partitioning(storage)
        for array in commands.raid.raidList:
            members = [self.devices[name] for name in array.members]
            counts = {"member_devices": len(members), "total_devices": len(members)}
            self.add(storage.new_mdarray, array, name=array.device, level=array.level, parents=members, **counts)
        for group in commands.volgroup.vgList:
            members = [self.devices[name] for name in group.physvols]
            self.devices[group.vgname] = storage.new_vg(name=group.vgname, parents=members)
            storage.create_device(self.devices[group.vgname])
        for volume in commands.logvol.lvList:
            group = [self.devices[volume.vgname]]
            self.add(storage.new_lv, volume, name=volume.name, size=mebibytes(volume.size), grow=volume.grow, parents=group)
        grow_lvm(storage)

    def build(self, target: str) -> None:
        self.storage.devicetree.teardown_all()
        self.storage.do_it()
        for mount, device in sorted(self.storage.mountpoints.items()):
            device.setup()
            Path(target + mount).mkdir(parents=True, exist_ok=True)
            subprocess.run(["mount", "-o", device.format.options or "defaults", device.path, target + mount], check=True)


def main() -> None:
    parser = KickstartParser(makeVersion("RHEL10"))
    parser.readKickstart("/tmp/muster/disks.ks")
    builder = Builder(parser.handler.ignoredisk.onlyuse)
    builder.plan(parser.handler)
    builder.build(sys.argv[1])


main()

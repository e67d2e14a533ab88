"""Builds a site of 20 systems in a real Cobbler, and renders the kickstart of each.

    python cobbler-site.py DIR

DIR/root has the site's templates and snippets, and becomes a copy of the server. The kickstarts go to DIR/rendered.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any

# It mounts over /etc and /var, so it needs namespaces of its own.
if sys.argv[2:] != ["inside"]:
    os.execvp("unshare", ["unshare", "-rmn", sys.executable, __file__, sys.argv[1], "inside"])

out = Path(sys.argv[1]).resolve()
root, shipped = out / "root", Path(sysconfig.get_path("purelib"))
for part in ("etc/cobbler", "var/lib/cobbler"):
    shutil.copytree(shipped / part, root / part, dirs_exist_ok=True)
for kind in ("distros", "profiles", "systems", "repos", "images", "mgmtclasses", "packages", "files", "menus"):
    (root / "var/lib/cobbler/collections" / kind).mkdir(parents=True)
for folder in ("var/log/cobbler", "var/lib/tftpboot", "var/www/cobbler", "../rendered"):
    (root / folder).mkdir(parents=True)
for part in ("var/lib", "var/log"):
    subprocess.run(["mount", "--bind", root / part, f"/{part}"], check=True)
subprocess.run(["mount", "-t", "overlay", "-o", f"lowerdir={root}/etc:/etc", "overlay", "/etc"], check=True)
for name in ("vmlinuz", "initrd.img"):
    Path("/var/lib/cobbler", name).touch()

from cobbler.api import CobblerAPI  # It reads /etc/cobbler.

api = CobblerAPI()


def add(kind: str, name: str, cards: dict[str, dict[str, Any]] | None = None, **fields: Any) -> None:
    item = getattr(api, f"new_{kind}")(is_subobject="parent" in fields)
    for field, value in {"name": name, **fields}.items():
        setattr(item, field, value)
    for card, values in (cards or {}).items():
        item.modify_interface({f"{field}-{card}": value for field, value in values.items()})
    api.get_items(kind).add(item, save=True, with_triggers=False, with_sync=False)


add("repo", "tools", mirror="http://packages.example.org/tools", mirror_locally=False, yumopts={"exclude": "a b"})
add("repo", "updates", mirror="http://packages.example.org/updates", mirror_locally=True)
add("distro", "rocky9", kernel="/var/lib/cobbler/vmlinuz", initrd="/var/lib/cobbler/initrd.img", breed="redhat",
    kernel_options="quiet console=tty0", autoinstall_meta="tree=http://@@http_server@@/cblr/links/rocky9 zone=UTC")
add("profile", "base", distro="rocky9", autoinstall="site.ks", repos=["updates"], name_servers=["10.77.0.53"],
    autoinstall_meta="disk=sda role=plain extras=vim,tmux swap=2048")
add("profile", "web", parent="base", repos=["tools"], kernel_options="!quiet nosmt", autoinstall_meta="role=web port=80")
add("profile", "edge", parent="web", autoinstall_meta="port=443 zone=Europe/Berlin !swap")
add("profile", "db", parent="base", autoinstall_meta="role=db disk=nvme0n1 db_password=seven-green-herons")

for number in range(1, 21):
    name, mac = f"m{number}", f"52:54:00:00:{number:02x}"
    address = {"ipaddress": f"10.77.0.{100 + number}", "netmask": "255.255.255.0", "static": number % 2 == 0}
    cards: dict[str, dict[str, Any]] = {"eth0": {"macaddress": f"{mac}:00", "dnsname": f"{name}.example.org", **address}}
    own: dict[str, Any] = {}
    if number % 5 == 0:
        cards = {"bond0": {"interfacetype": "bond", "bondingopts": "mode=4 miimon=100", **address, "static": True}}
        for card in (1, 0):
            cards[f"eth{card}"] = {"macaddress": f"{mac}:0{card}", "interfacetype": "bond_slave", "interfacemaster": "bond0"}
    if number % 3 == 0:
        own = {"autoinstall_meta": f"rack=r{number} disk=sdb !extras", "kernel_options": "console=ttyS1", "netboot_enabled": True,
               "power_address": "127.0.0.1:9", "power_user": "root", "power_pass": "nine-red-kites"}
    if number == 7:
        own = {"autoinstall_meta": "tree=nfs://files:/rocky9"}
        cards["eth1"] = {"ipaddress": "10.78.0.7", "netmask": "255.255.255.0", "static": True}
    if number > 18:
        own = {"autoinstall": "python.ks"}
    add("system", name, cards, profile=("base", "web", "edge", "db")[number % 4], hostname=f"{name}.example.org",
        gateway="10.77.0.1", **own)
    (out / "rendered" / name).write_text(api.autoinstallgen.generate_autoinstall_for_system(name))

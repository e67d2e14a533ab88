"""Gives the file `user-data` of a bootenv, on standard input, to cloud-init. Prints the merged config and the scripts."""

import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml
from cloudinit import handlers, helpers, user_data
from cloudinit.config.schema import validate_cloudconfig_schema
from cloudinit.handlers.cloud_config import CloudConfigPartHandler
from cloudinit.handlers.jinja_template import JinjaTemplatePartHandler
from cloudinit.handlers.shell_script import ShellScriptPartHandler
from cloudinit.sources.DataSourceNone import DataSourceNone


def after_ubuntu_install(answers: dict[str, Any]) -> str:
    """Leaves the settings that Subiquity would, and runs the first late command on them."""
    validate_cloudconfig_schema(answers["user-data"], strict=True)
    config = "#cloud-config\n" + yaml.dump({"resize_rootfs": False, **answers["user-data"]})
    settings = Path("/tmp/99-installer.cfg")
    settings.write_text(yaml.dump({"datasource": {"None": {"userdata_raw": config}}}))
    command = shlex.split(answers["late-commands"][0])
    subprocess.run([*command[command.index("--") + 1 : -1], str(settings)], check=True)
    return str(yaml.safe_load(settings.read_text())["datasource"]["None"]["userdata_raw"])


def consume(text: str) -> dict[str, Any]:
    paths = helpers.Paths({"cloud_dir": "/tmp/cloud", "run_dir": "/tmp"})
    paths.datasource = DataSourceNone({}, None, paths)
    Path("/tmp/instance-data-sensitive.json").write_text(json.dumps({"v1": {"distro": "debian"}}))
    configs, scripts = CloudConfigPartHandler(paths), ShellScriptPartHandler(paths)
    known = helpers.ContentHandlers()
    for handler in configs, scripts, JinjaTemplatePartHandler(paths, sub_handlers=[configs, scripts]):
        known.register(handler)
    message = user_data.UserDataProcessor(paths).process(text)
    state = {"handlers": known, "data": None, "frequency": "always", "excluded": []}
    handlers.walk(message, handlers.walker_callback, state)
    validate_cloudconfig_schema(configs.cloud_buf, strict=True)
    written = sorted(Path(scripts.script_dir).glob("*"))
    return {"config": configs.cloud_buf, "scripts": [path.read_bytes().decode() for path in written]}


given = sys.stdin.buffer.read().decode()
if given.startswith("#cloud-config\nautoinstall:"):
    given = after_ubuntu_install(yaml.safe_load(given)["autoinstall"])
print(json.dumps(consume(given)))

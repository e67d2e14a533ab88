# The installer takes only one cloud-config for the first boot, so the multipart message travels in its `write_files`.
# This takes the message out, and makes the rest of that cloud-config its last part.
import base64
import pathlib
import sys

import yaml

path = pathlib.Path(sys.argv[1])
settings = yaml.safe_load(path.read_bytes())
source = settings["datasource"]["None"]
config = yaml.safe_load(source["userdata_raw"])
carrier = next(file for file in config["write_files"] if file["path"] == "/run/muster-user-data")
config["write_files"].remove(carrier)
if not config["write_files"]:
    del config["write_files"]
before, _, after = base64.b64decode(carrier["content"]).decode().rpartition("INSTALLER_CONFIG")
source["userdata_raw"] = before + "#cloud-config\n" + yaml.safe_dump(config) + after
path.write_text(yaml.safe_dump(settings))

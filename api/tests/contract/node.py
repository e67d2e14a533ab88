"""A throw-away node on loopback, with the example object of every kind."""

import contextlib
import itertools
import os
import socket
import subprocess
import time
from urllib.parse import quote

import requests

START_SECS = 60
API = "/api/v1"
# The bytes of the example artifact.
FILE = b"kernel"
EXAMPLE_MAC = "52:54:00:00:00:50"
# The example of a discovered machine.
NEW_MAC = "52:54:00:00:00:57"
# A larger upload is refused for its size, whatever room the disk has.
SETTINGS = {"artifacts": {"max_bytes": 1 << 20}, "password_min_length": 8}


@contextlib.contextmanager
def started(binary, directory):
    command = [binary, "serve", "--found", "--node-name", "n1", "--advertise", "127.0.0.1"]
    command += ["--dhcp-interfaces", "none", "--data-dir", directory / "n1"]
    with contextlib.ExitStack() as held:
        for service in ["boot", "peer", "tftp", "api"]:
            port = held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            command += [f"--{service}-port", str(port)]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("MUSTER_")}
    log = directory / "log"
    with log.open("w") as out, subprocess.Popen(command, env=environment, stdout=out, stderr=out) as process:
        try:
            deadline = time.monotonic() + START_SECS
            node = None
            while node is None:
                try:
                    node = Node(f"https://127.0.0.1:{port}", directory / "n1")
                except OSError as error:
                    if process.poll() is not None or time.monotonic() > deadline:
                        raise SystemExit(f"the node did not start: {error}\n{log.read_text()}") from error
                    time.sleep(0.1)
            yield node
        finally:
            process.kill()


class Node:
    def __init__(self, url, data):
        self.url, self.ca_file = url, str(data / "ca.pem")
        self.session = requests.Session()
        self.session.verify, self.session.trust_env = self.ca_file, False
        self.document = self.call("GET", "/openapi.json").json()
        admin = ("admin", (data / "admin-password").read_text().strip())
        created = self.call("POST", f"{API}/users/admin/tokens", json={"ttl_secs": 86400}, auth=admin)
        self.token = created.json()["token"]
        self.session.headers["Authorization"] = f"Bearer {self.token}"
        self.restored_at = None
        self.machine_numbers = itertools.count()
        self.silent = socket.socket(type=socket.SOCK_DGRAM)
        self.silent.bind(("127.0.0.1", 0))
        self.silent_tcp = socket.create_server(("127.0.0.1", 0))
        # The document has no real key.
        make = "openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=site -addext subjectAltName=DNS:muster.example.org"
        make += " -addext basicConstraints=CA:false -keyout site.key -out site.pem"
        subprocess.run(make.split(), cwd=data.parent, check=True, capture_output=True)
        chain, key = ((data.parent / name).read_text() for name in ["site.pem", "site.key"])
        components = self.document["components"]
        bodies = components["requestBodies"]["CertificateWrite"]["content"].values()
        for example in [it["example"] for it in bodies] + components["schemas"]["CertificateWrite"]["examples"]:
            example.update(chain=chain, private_key=key)

    def call(self, method, path, check=True, **more):
        answer = self.session.request(method, self.url + path, timeout=60, **more)
        if check and not answer.ok:
            raise OSError(f"{method} {path}: {answer.text}")
        return answer

    def resolve(self, part):
        if "$ref" not in part:
            return part
        section, name = part["$ref"].split("/")[2:]
        return self.document["components"][section][name]

    def example_path(self, kinds):
        key = self.document["components"]["parameters"][f"{kinds}_key"]["schema"]["examples"][0]
        return f"{API}/{kinds}/{quote(key)}"

    def send_report(self):
        """Reports as the example machine would."""
        port = self.call("GET", f"{API}/nodes/n1").json()["boot_port"]
        uuid = self.call("GET", self.example_path("machines")).json()["uuid"]
        url = f"http://127.0.0.1:{port}/machines/{uuid}/report"
        self.session.post(url, data="up", headers={"Authorization": None}, timeout=60).raise_for_status()

    def discover(self):
        """Reports as the agent on a machine that nobody knows would."""
        self.call("DELETE", f"{API}/machines/{NEW_MAC}?force=true", check=False)
        self.call("DELETE", f"{API}/discovered/{NEW_MAC}", check=False)
        self.call("PUT", f"{API}/subnets/lo?force=true", json={"cidr": "127.0.0.0/24", "mode": "proxy", "discovery": True})
        hardware = {"disks": [{"name": "sda", "blank": True}], "cards": [{"mac": NEW_MAC}]}
        report = {"mac": NEW_MAC, "secret": "any", "hardware": hardware}
        self.call("POST", "/agent/v1/report", json=report)

    def offer_new_machine(self) -> None:
        """No release succeeds here, so a machine that was claimed once is never free again."""
        number = next(self.machine_numbers)
        machine = {"name": f"pooled-{number}", "macs": [f"52:54:00:00:01:{number:02x}"], "labels": {"rack": "r1"}}
        self.call("POST", f"{API}/machines?force=true", json=machine)
        self.call("POST", f"{API}/pooled/offer", json={"pool": "ci", "machines": [machine["name"]]})

    def name_redfish_bmc(self) -> None:
        """Gives the example machine a Redfish BMC that never answers."""
        bmc = {"address": f"https://127.0.0.1:{self.silent_tcp.getsockname()[1]}", "user": "root", "password": "any"}
        self.call("PATCH", f"{API}/machines/m1", json={"bmc": bmc})

    def name_controller(self):
        """Gives the example machine a controller that never answers, so that an order stays open for some seconds."""
        bmc = {"address": f"ipmi://127.0.0.1:{self.silent.getsockname()[1]}", "user": "root", "password": "any"}
        self.call("PATCH", f"{API}/machines/m1", json={"bmc": bmc})

    def enroll(self):
        """Enrolls as the agent on the example machine would. Returns the headers with its login."""
        self.call("PUT", f"{API}/artifacts/muster/agent-x86_64", data=FILE)
        command = self.call("POST", f"{API}/machines/m1/agent", json={}).json()["command"]
        uuid = self.call("GET", f"{API}/machines/m1").json()["uuid"]
        login = {"Authorization": f"Bearer {uuid}:any"}
        self.call("POST", "/agent/v1/enroll", headers=login, json={"token": command.split()[1].split("=")[1]})
        return login

    def begin_job(self):
        """Orders the example job, and takes its script. Returns its number."""
        login = self.enroll()
        job = self.call("POST", f"{API}/jobs", json={"run": "hello", "machines": ["m1"]}).json()
        self.call("POST", "/agent/v1/call", headers=login, json={"boot": "0" * 32, "process": "0" * 32})
        return str(job["id"])

    def empty_pools(self):
        """Deletes the machines of pools. No release succeeds here, so they would never be free again."""
        for item in self.call("GET", f"{API}/pooled").json()["items"]:
            self.call("DELETE", f"{API}/machines/{item['uuid']}/lock", check=False)
            released = self.call("POST", f"{API}/claims/release?override_in_use=*", json={"machines": [item["uuid"]]}).json()["items"]
            for job in (it["job"] for it in released if it["phase"] == "releasing"):
                self.call("POST", f"{API}/jobs/{job}/steer", json={"action": "cancel"})
            self.call("DELETE", self.example_path("reservations"), check=False)
            self.call("DELETE", f"{API}/machines/{item['uuid']}?force=true&override_in_use=*")

    def restore(self):
        """Undoes what earlier requests did to the example objects."""
        if self.call("GET", "/healthz").headers["Muster-Revision"] == self.restored_at:
            return
        self.call("POST", f"{API}/machines/{EXAMPLE_MAC}/rename", json={"name": "m1"}, check=False)
        for job in self.call("GET", f"{API}/jobs?open=true").json()["items"]:
            self.call("POST", f"{API}/jobs/{job['id']}/steer", json={"action": "cancel"})
        for path in ["machines/m1/lock", "machines/m1/install", "machines/m1/power"]:
            self.call("DELETE", f"{API}/{path}", check=False)
        for verb, change in [("maintenance", "end"), ("retire", "undo")]:
            self.call("POST", f"{API}/bulk/machines/{verb}", json={"select": {"where": "maintenance or retired"}, change: True})
        self.empty_pools()
        self.call("PUT", f"{API}/settings/cluster", json=SETTINGS)
        self.call("PUT", self.example_path("artifacts"), data=FILE)
        schemas = self.document["components"]["schemas"]
        written = (schema for name, schema in schemas.items() if name.endswith("Write"))
        site = {it["properties"]["kind"]["const"]: dict(it["examples"][0]) for it in written}
        site["bootenv"].update(kernel="debian/vmlinuz", initrds=[], kernel_args="quiet", installs=True)
        site["bootenv"].update(files=[{"path": "preseed.cfg", "template": "preseed"}])
        site["machine"].update(bootenv="local", profiles=["web"], params={"timezone": "UTC"}, labels={"rack": "r1"})
        # The example has the name of a built-in pack, and must not be older than that.
        site["content"].update(version="99.0.0")
        site["param"].update(schema=None)
        # Otherwise an offer would have to erase the machines, whose disks are not known.
        site["pool"].update(allow_unerased_disks=True)
        site["reservation"].update(dict.fromkeys(["mac", "client_id", "uuid", "circuit_id", "remote_id"]))
        site["subnet"].update(pools=["10.77.0.100-10.77.0.199"], classes=[{"name": "all"}])
        if self.call("GET", self.example_path("users"), check=False).ok:
            # Checking a password takes long.
            site["user"] = {"name": site["user"]["name"], "disabled": False}
        applied = self.call("POST", f"{API}/apply?force=true", json=[{"kind": kind, **it} for kind, it in site.items()])
        self.restored_at = applied.headers["Muster-Revision"]

"""Checks each operation with schemathesis: first its examples, then generated requests, both valid and invalid."""

import collections
import json
import re

import hypothesis
import jsonschema_rs
import schemathesis
from hypothesis import strategies
from schemathesis.checks import not_a_server_error
from schemathesis.core.failures import FailureGroup
from schemathesis.specs.openapi import checks

from node import API, FILE, NEW_MAC

schemathesis.serializer.alias("application/offset+octet-stream", "application/octet-stream")

CHECKS = [
    not_a_server_error,
    checks.status_code_conformance,
    checks.content_type_conformance,
    checks.response_headers_conformance,
    checks.response_schema_conformance,
]
# These would end the node or keep it busy, so they get only their examples.
NOT_GENERATED = {"drain_node", "fail_node", "delete_node", "renew_certificates", "get_backup"}
NOT_GENERATED |= {"get_bmc_events", "locate_machine"}
NOT_GENERATED |= {"get_console_host_key"}
# These examples need a lease, a second node, a provider, an ISO or a file of a job. All others must succeed.
REFUSED = {"get_lease", "delete_lease", "wait_for_lease", "delete_node", "fail_node", "replace_node"}
REFUSED |= {"sign_on", "sign_off", "begin_sign_on", "finish_sign_on", "recognise_iso", "get_job_file"}
# This one needs a BMC that answers, but its dry run does not ask the BMC.
REFUSED_UNLESS_DRY = {"locate_machine"}
# These need a BMC that answers by Redfish.
REFUSED |= {"get_bios", "get_raid", "check_bmc", "confirm_flash_ended"}
REFUSED |= {"get_console_host_key"}  # It needs a BMC with SSH.
REFUSED |= {"get_name_handover"}  # It needs a DNS server.
REFUSED |= {"confirm_node_off"}  # It needs a node that was removed.
REFUSED |= {"finish_ca_rotation"}  # It needs the digest of a new CA.
NOT_GENERATED |= {"begin_ca_rotation", "finish_ca_rotation"}
# Other values make the node wait, or probe the network.
BOUNDED = {"connect": "false", "known_version": 1, "min_revision": 1, "timeout_secs": 0, "probe": "false", "fresh": "false"}
STREAMS = {"watch": "list=true", "get_events": "after=0&limit=20"}

INSTALL = ("POST", "machines/m1/install", {"bootenv": "debian"})
UNRESERVE = ("DELETE", "reservations/10.77.0.50", None)
UNUSE = ("PUT", "bootenvs/debian", {})
OFFER = ("POST", "pooled/offer", {"pool": "ci", "machines": ["m1"]})
CLAIM = ("POST", "claims", {"pool": "ci", "holder": "build-42", "ttl_secs": 3600})
WITH_CLAIM = ["release_machines", "finish_claim", "extend_claim", "transfer_claims", "list_claims", "list_pooled"]
WITH_CLAIM += ["rebuild_claim"]
# What must be done before an example can succeed, or has something to show.
BEFORE = {
    **dict.fromkeys(["get_install", "cancel_install", "explain_boot", "get_machine"], [INSTALL]),
    "get_timeline": [INSTALL, ("DELETE", "machines/m1/install", None)],
    "apply_bios": [("PATCH", "machines/m1", {"params": {"bios-settings": {"Sriov": "Enabled"}}})],
    "apply_raid": [("PATCH", "machines/m1", {"params": {"raid-volumes": [{"level": 1, "drives": 2}]}})],
    "cancel_power": [("POST", "machines/m1/power", {"action": "on"})],
    "get_hardware": [("POST", f"discovered/{NEW_MAC}/accept", {"same_as": "m1"})],
    "unlock_machine": [("PUT", "machines/m1/lock", {})],
    **dict.fromkeys(["list_deleted_secrets", "purge_deleted_secrets"], [UNRESERVE, ("DELETE", "machines/m1", None)]),
    "withdraw_machines": [OFFER],
    **dict.fromkeys(WITH_CLAIM, [CLAIM]),
    "get_console_host_key": [("PATCH", "machines/m1", {"bmc": None})],
    "delete_machine": [UNRESERVE],
    "delete_profile": [("PATCH", "machines/m1", {"profiles": []})],
    "delete_param": [("PATCH", "machines/m1", {"params": None})],
    "delete_task": [("DELETE", "workflows/twice", None)],
    "delete_template": [UNUSE],
    "delete_artifact": [UNUSE],
    # The node would ask the example provider, which is no host of this test.
    **dict.fromkeys(["begin_sign_on", "finish_sign_on"], [("DELETE", "providers/company", None)]),
}


def strict(document):
    """The document without its room for later versions. So a status or a field that it does not name is a failure."""
    # Both mean the same here, and schemathesis generates lists from `items`.
    document = json.loads(json.dumps(document).replace('"unevaluatedItems"', '"items"'))
    for methods in document["paths"].values():
        for operation in methods.values():
            del operation["responses"]["default"]
    for schema in document["components"]["schemas"].values():
        if "properties" in schema:
            schema.setdefault("additionalProperties", False)
    return document


class Tester:
    def __init__(self, node, examples, seed):
        self.node, self.examples, self.seed = node, examples, seed
        self.document = strict(node.document)
        self.schema = schemathesis.openapi.from_dict(self.document)
        self.schema.config.update(base_url=node.url, tls_verify=node.ca_file, request_timeout=60)
        # Without this, most invalid requests would only have wrong credentials.
        self.schema.config.generation.update(with_security_parameters=False)
        self.statuses = collections.Counter()

    def run(self):
        """Returns whether all answers fit."""
        operations = [it.ok() for it in self.schema.get_all_operations()]
        # A drained node is not ready, so the drain comes last.
        operations.sort(key=lambda it: name_of(it) == "drain_node")
        failed = 0
        for operation in operations:
            try:
                self.check(operation)
            except (FailureGroup, Exception) as error:
                failed += 1
                print(f"FAILED {operation.label}: {type(error).__name__}: {error}", flush=True)
        print(f"schemathesis: {len(operations)} operations, {failed} failed, seed {self.seed}")
        print(f"schemathesis: {self.statuses.total()} answers: {dict(sorted(self.statuses.items()))}")
        return not failed

    def check(self, operation):
        name, described = name_of(operation), operation.definition.raw
        if name in STREAMS:
            self.check_stream(operation)
        if name == "watch":
            return
        content = self.node.resolve(described.get("requestBody", {})).get("content", {})
        bodies = [{"media_type": it, "body": media.get("example", FILE)} for it, media in content.items()]
        for body in bodies or [{}]:
            parameters = self.prepare(operation)
            if name.startswith(("revert_", "undelete_")):
                body["body"] = self.way_back(operation)
            if name == "finish_claim":
                [claim] = self.node.call("GET", f"{API}/claims").json()["items"]
                body["body"] = {**body["body"], "id": claim["id"]}
            answer = self.send(operation.Case(**parameters, **body))
            is_refused = name in REFUSED or described["operationId"] in REFUSED_UNLESS_DRY
            assert (answer.status_code >= 400) == is_refused, f"example: {answer.status_code} {answer.text}"
        if name not in NOT_GENERATED:
            self.generate(operation, self.prepare(operation), body.get("body"))

    def prepare(self, operation):
        """Gets the node ready for the example of an operation, and returns its parameters."""
        name, node = name_of(operation), self.node
        node.restore()
        if name.endswith(("_discovered", "_hardware")):
            node.discover()
        if "power" in name:
            node.name_controller()
        if name.endswith(("_machine_health", "_machine_firmware", "_bmc_events", "locate_machine")):
            node.name_controller()
        if name in ["apply_bios", "apply_raid", "rotate_bmc_password", "update_firmware"]:
            node.name_redfish_bmc()
            node.call("PUT", f"{API}/artifacts/firmware/bios.bin", data=FILE)
        if "rotate_bmc_password" in name:
            # Earlier requests may have left two keys, or one that no backup has.
            node.call("POST", f"{API}/cluster/rotate-keys?force=true", json={})
            node.call("GET", f"{API}/cluster/backup", headers={"Muster-Passphrase": "Y29ycmVjdCBob3JzZQ=="})
        if name.endswith(("_console", "_deleted_secrets")):
            node.name_controller()
        if name.endswith(("order_job", "exec_job", "_agent")):
            node.enroll()
        if name in ["claim_machines", *WITH_CLAIM]:
            node.offer_new_machine()
        for method, path, body in BEFORE.get(re.sub("^(create|undelete)_", "delete_", name), []):
            node.call(method, f"{API}/{path}", json=body)
        if name == "get_report":
            node.send_report()
        kinds = operation.definition.raw["tags"][0]
        if name.startswith("undelete_") or name.startswith("create_") and operation.path.endswith(kinds):
            node.call("DELETE", node.example_path(kinds))
        parameters = self.example_parameters(operation)
        if "/jobs/" in operation.path:
            parameters["path_parameters"]["key"] = node.begin_job()
            if name.endswith("delete_job"):
                job = parameters["path_parameters"]["key"]
                node.call("POST", f"{API}/jobs/{job}/steer", json={"action": "cancel"})
        elif name == "revoke_token":
            token = node.call("POST", f"{API}/users/deploy/tokens", json={"ttl_secs": 60})
            parameters["path_parameters"]["id"] = token.json()["id"]
        elif "id" in parameters["path_parameters"]:
            headers = self.example_parameters(self.schema[f"{API}/uploads"]["POST"])["headers"]
            location = node.call("POST", f"{API}/uploads", headers=headers).headers["Location"]
            parameters["path_parameters"]["id"] = location.split("/")[-1]
        return parameters

    def way_back(self, operation):
        """The body of a revert has a real revision, and that of an undelete the secret that is gone."""
        verb, kind = name_of(operation).split("_")
        if verb == "revert":
            path = self.node.example_path(operation.definition.raw["tags"][0])
            return {"to": self.node.call("GET", path).json()["revision"]}
        example = self.document["components"]["schemas"][f"{kind.title()}Write"]["examples"][0]
        return {"secret": example[it] for it in ["secret", "private_key"] if it in example}

    def example_parameters(self, operation):
        found = {"path": {}, "query": {}, "header": {}}
        for it in map(self.node.resolve, operation.definition.raw.get("parameters", [])):
            # The example of `reviewed` is the digest of no real plan.
            if it["required"] or it["in"] == "query" and "examples" in it["schema"] and it["name"] != "reviewed":
                found[it["in"]][it["name"]] = str(it["schema"]["examples"][0])
        return {"path_parameters": found["path"], "query": found["query"], "headers": found["header"]}

    def generate(self, operation, example, example_body):
        cases = strategies.one_of(operation.as_strategy(generation_mode=it) for it in schemathesis.GenerationMode)

        @hypothesis.seed(f"{self.seed} {operation.label}")
        @hypothesis.settings(
            max_examples=self.examples,
            database=None,
            deadline=None,
            phases=[hypothesis.Phase.generate],
            suppress_health_check=list(hypothesis.HealthCheck),
        )
        @hypothesis.given(cases, strategies.sampled_from([3, 2, 1, 0]))
        def attempt(case, share):
            # Random keys and conditions are nearly always refused at once. So a share comes from the example.
            if share or "admin" in case.path_parameters.values():
                case.path_parameters = dict(example["path_parameters"])
            if share > 1:
                case.headers.clear()
                case.headers.update(example["headers"])
            if share > 2 and isinstance(case.body, dict) and isinstance(example_body, dict):
                own = {name: value for name, value in case.body.items() if name not in ("name", "revision")}
                case.body, case.query = {**own, **example_body}, dict(example["query"])
            try:
                self.send(case)
            except FailureGroup as failure:
                # The request has changed the node, so hypothesis cannot repeat it.
                failures.append(failure)

        failures = []
        attempt()
        if failures:
            raise failures[0]

    def send(self, case):
        if "/wait/" in case.path:
            case.query["timeout_secs"] = 0
        case.query.update({name: value for name, value in BOUNDED.items() if name in case.query})
        answer = case.call(session=self.node.session, headers={"Accept": "application/json"})
        self.statuses[answer.status_code] += 1
        case.validate_response(answer, checks=CHECKS)
        return answer

    def check_stream(self, operation):
        """A stream does not end, so this reads only its beginning."""
        self.node.restore()
        content = operation.definition.raw["responses"]["200"]["content"]
        with self.node.call("GET", f"{operation.path}?{STREAMS[name_of(operation)]}", stream=True) as answer:
            schema = content[answer.headers["Content-Type"]]["x-data-schema"]
            validator = jsonschema_rs.validator_for({**schema, "components": self.document["components"]})
            event = None
            for line in answer.iter_lines(chunk_size=None):
                assert not line.startswith(b":"), "the stream is idle before its end"
                if line.startswith(b"data:"):
                    event = json.loads(line.removeprefix(b"data:"))
                    validator.validate(event)
                    if event["action"] == "synced":
                        break
            assert event, "the stream has no events"


def name_of(operation):
    """A dry run is treated like its write."""
    return operation.definition.raw["operationId"].removeprefix("dry_run_")

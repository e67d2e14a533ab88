"""Uses the client that was generated from the served document. `mypy --strict` checks this file first.

    typed_client.py URL CA_FILE      with a token in MUSTER_TOKEN
"""

import os
import ssl
import sys

from muster_client import AuthenticatedClient, models
from muster_client.api.machines import (
    create_machine,
    delete_machine,
    dry_run_delete_machine,
    get_machine,
    list_machines,
    patch_machine,
    search_machines,
)
from muster_client.api.sets import apply

client = AuthenticatedClient(
    base_url=sys.argv[1],
    token=os.environ["MUSTER_TOKEN"],
    verify_ssl=ssl.create_default_context(cafile=sys.argv[2]),
    httpx_args={"trust_env": False},
)

applied = apply.sync(client=client, body=[models.BootenvApply(kind="bootenv", name="live")])
assert isinstance(applied, models.Applied) and applied.items[0].created, applied

labels = models.MachineWriteLabels.from_dict({"rack": "r1", "owner": "lab"})
new = models.MachineWrite(name="typed", macs=["52:54:00:00:01:01"], bootenv="live", labels=labels)
created = create_machine.sync(client=client, body=new)
assert isinstance(created, models.Machine), created

page = list_machines.sync(client=client, label="rack=r1")
assert isinstance(page, models.MachinePage), page
assert [machine.uuid for machine in page.items] == [created.uuid]

assert models.MachinePatch().to_dict() == {}, "a patch must send only what was set"
changes = models.MachinePatch(description="patched", labels=models.MachinePatchLabelsType0.from_dict({"owner": None}))
patched = patch_machine.sync("typed", client=client, body=changes)
assert isinstance(patched, models.Machine), patched
assert (patched.description, patched.bootenv, patched.macs) == ("patched", "live", new.macs)
assert patched.labels and patched.labels.to_dict() == {"rack": "r1"}

found = search_machines.sync(client=client, where="description=patched", count=True)
assert isinstance(found, models.MachineMatches) and found.count == 1, found
assert isinstance(found.items[0], models.Machine)

tried = dry_run_delete_machine.sync("typed", client=client)
assert isinstance(tried, models.DryRun) and tried.items[0].result is models.DifferenceResult.DELETED, tried

assert delete_machine.sync_detailed("typed", client=client).status_code == 204
gone = get_machine.sync("typed", client=client)
assert isinstance(gone, models.Problem) and gone.code is models.ProblemCode.NOT_FOUND, gone
print("client: created, listed, patched and deleted a machine")

//! The secrets that a script may print, though it was not given them: an earlier step may have left one in a file. They
//! never leave the node, so a machine learns only the secrets that are in its own scripts.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_raft::{Keyring, Purpose};
use muster_storage::State;
use muster_storage::model::{Bmc, Job, Machine, ObjectKind, Output, OutputValue, Run, Sealed};
use muster_storage::state::{Kept, Owner};
use muster_types::mask::SHORTEST;
use serde_json::Value;
use uuid::Uuid;

/// The most bytes of secrets that are masked for one script, from each source. Finding them costs twenty times as much
/// memory. All keys of a cluster take a tenth.
const OCTETS_MAX: usize = 256 << 10;

/// Of so many machines of a job the outputs are masked. Otherwise each step would cost as much as the job is large.
const MACHINES_MAX: usize = 256;

/// A script with one of these words writes into `secrets/`, or has a template that may.
const MAY_WRITE_SECRETS: [&str; 3] = ["secrets", "include", "render("];

/// Opens secrets until it has enough.
struct OpenedSecrets<'a> {
    keyring: &'a Keyring,
    texts: BTreeSet<String>,
    room: usize,
}

/// The secrets of a job for one machine: the secure params of the order, of the profiles of its tasks and of the machine,
/// and the secret outputs. `worker` is the machine whose agent does the step.
pub(super) fn of_job(
    state: &State,
    keyring: &Keyring,
    run: &Run,
    worker: Uuid,
) -> BTreeSet<String> {
    let mut found = OpenedSecrets {
        keyring,
        texts: BTreeSet::new(),
        room: OCTETS_MAX,
    };
    let Some((job, _)) = state.job(run.job) else {
        return found.texts;
    };
    for (name, sealed) in &job.sealed {
        found.add_param(sealed, &Job::place(name));
    }
    // The nil UUID has the newest output of each name.
    let nearest = BTreeSet::from([run.machine, worker, Uuid::nil()]);
    for machine in &nearest {
        found.add_outputs(state.outputs(job.id, *machine));
    }
    let profiles = BTreeSet::from_iter((0..job.steps.len()).filter_map(|step| run.profile(step)));
    for profile in profiles.into_iter().filter_map(|it| state.profile(it)) {
        let owner = Owner {
            kind: ObjectKind::Profile,
            key: &profile.name,
        };
        for (name, sealed) in &profile.sealed {
            found.add_param(sealed, &owner.place(name));
        }
    }
    for machine in nearest.iter().filter_map(|it| state.machine_with_uuid(*it)) {
        found.add_machine(state, machine);
    }
    let others = state.runs(job.id).take(MACHINES_MAX);
    for other in others.filter(|it| !nearest.contains(&it.machine)) {
        found.add_outputs(state.outputs(job.id, other.machine));
    }
    found.texts
}

/// Whether a script may have printed secrets that [`of_job`] no longer finds. Outputs are deleted when their job ends,
/// and a script that was cancelled ends later.
pub(super) fn are_gone(state: &State, run: &Run) -> bool {
    let Some((job, status)) = state.job(run.job) else {
        return false;
    };
    let mut earlier = (0..run.step).filter_map(|step| job.task(step));
    !status.phase.is_open()
        && earlier.any(|task| MAY_WRITE_SECRETS.iter().any(|it| task.script.contains(it)))
}

/// Those secrets of an ending that are masked. An agent may send more than a step can have.
pub(super) fn of_script<'a>(
    written: impl Iterator<Item = &'a String>,
) -> impl Iterator<Item = String> {
    written.scan(OCTETS_MAX, |room, text| {
        *room = room.checked_sub(text.len())?;
        Some(text.clone())
    })
}

/// Whether a script has all of a secret, as it is or as the filters `shell`, `json` and `base64` write it. One that
/// its template names only in a branch for other machines must not go to its agent.
pub(super) fn is_in(script: &str, secret: &str) -> bool {
    let json = Value::from(secret).to_string();
    let plain = secret.trim();
    let in_shell = plain.replace('\'', r"'\''");
    let base64 = BASE64_STANDARD.encode(secret);
    [plain, in_shell.as_str(), json.as_str(), base64.as_str()]
        .into_iter()
        .any(|form| script.contains(form))
}

impl OpenedSecrets<'_> {
    fn add_machine(&mut self, state: &State, machine: &Machine) {
        for (name, param) in state.params(Some(machine)) {
            if let Kept::Sealed(sealed) = param.value {
                self.add_param(sealed, &param.from.place(name));
            }
        }
        if let Some(sealed) = machine
            .bmc
            .as_ref()
            .and_then(|it| it.password_sealed.as_ref())
        {
            let owner = Owner {
                kind: ObjectKind::Machine,
                key: &machine.name,
            };
            self.add_param(sealed, &owner.place(Bmc::SEALED_NAME));
        }
    }

    fn add_outputs<'o>(&mut self, outputs: impl Iterator<Item = &'o Output>) {
        for output in outputs {
            if let OutputValue::Sealed(sealed) = &output.value
                && let Some(bytes) = self.open(sealed, &Output::place(output.job, &output.name))
            {
                self.add_text(String::from_utf8_lossy(&bytes).into_owned());
            }
        }
    }

    fn add_param(&mut self, sealed: &Sealed, place: &str) {
        let bytes = self.open(sealed, place).unwrap_or_default();
        let value = serde_json::from_slice(&bytes).unwrap_or_default();
        muster_types::values::texts(&value).for_each(|text| self.add_text(text));
    }

    fn add_text(&mut self, text: String) {
        if text.trim().len() >= SHORTEST {
            self.texts.insert(text);
        }
    }

    fn open(&mut self, sealed: &Sealed, place: &str) -> Option<Vec<u8>> {
        self.room = self.room.checked_sub(sealed.octets.0.len())?;
        self.keyring
            .open_sealed(Purpose::Params, sealed, place)
            .ok()
    }
}

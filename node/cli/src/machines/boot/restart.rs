//! `--power` and `--wait` of `muster machines boot`: restarts machines, and waits for their diskless OS.

use std::collections::{BTreeMap, BTreeSet};

use muster_client::ApiCall;
use muster_model::{LOCAL, PowerAction};
use muster_types::bulk::{BULK_POWER_MACHINES, Outcome, PowerAll};
use muster_types::lifecycle::DisklessOs;
use muster_types::values::Time;

use crate::machines::power::{self, Pace};
use crate::overview::{self, Overview};
use crate::resource::bulk::Many;
use crate::resource::consent::Consent;
use crate::resource::outcomes::Outcomes;
use crate::resource::{Selection, until};
use crate::{CliError, Context, confirm};

/// What the user is told if the command cannot wait.
pub const GOES_ON: &str =
    "the machines go on booting; see `muster machines list` and `muster machines boots`";

/// The machines that have to boot, each with the time of its last diskless boot.
pub struct AwaitedBoots(BTreeMap<String, Option<Time>>);

impl AwaitedBoots {
    /// Those of these machines that are off, or do not run what a reboot would give them. So a repeated command restarts none.
    pub async fn among(
        context: &Context,
        names: &[String],
        bootenv: &str,
    ) -> Result<Self, CliError> {
        let machines = overview::by(context, "name", names).await?;
        let runs_it = |os: &DisklessOs| os.bootenv == bootenv && os.current && os.failure.is_none();
        let awaited = machines
            .into_iter()
            .filter(|machine| is_off(machine) || !machine.diskless.as_ref().is_some_and(runs_it))
            .map(|machine| (machine.name, machine.diskless.map(|os| os.since)));
        Ok(Self(awaited.collect()))
    }

    pub fn has(&self, machine: &str) -> bool {
        self.0.contains_key(machine)
    }

    /// Restarts the machines through their BMCs. Those that could not be restarted are no longer awaited.
    pub async fn restart(
        &mut self,
        context: &Context,
        bootenv: &str,
        pace: &Pace,
        consent: Consent,
    ) -> Result<Option<Outcomes>, CliError> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let selection = Selection {
            keys: self.0.keys().cloned().collect(),
            ..Selection::default()
        };
        let batch = uuid::Uuid::new_v4().to_string();
        let order = PowerAll {
            action: match bootenv {
                LOCAL => PowerAction::Cycle,
                _ => PowerAction::Netboot,
            },
            at_once: Some(pace.at_once),
            batch: Some(batch.clone()),
        };
        let call = ApiCall::to(&BULK_POWER_MACHINES, &[]);
        let many = Many::machines(&selection, "cycle", consent);
        let mut outcomes = many.send(context, call, order).await?;
        outcomes.are_requests = pace.no_wait || consent.mode.dry_run;
        if !outcomes.are_requests {
            power::follow(context, &batch, &mut outcomes).await?;
        }
        let restarted = BTreeSet::from_iter(outcomes.keys_with(&Outcome::Done));
        self.0.retain(|name, _| restarted.contains(name));
        Ok(Some(outcomes))
    }

    /// Says how each boot has ended. It is an error if one has failed.
    pub async fn wait(mut self, context: &Context) -> Result<(), CliError> {
        let mut failed = Vec::new();
        until(GOES_ON, async || {
            let names = Vec::from_iter(self.0.keys().cloned());
            let machines = overview::by(context, "name", &names).await?;
            let found =
                BTreeMap::from_iter(machines.iter().map(|machine| (&machine.name, machine)));
            self.0.retain(|name, before| {
                let deleted = || Some(Err("it was deleted".to_owned()));
                let end = found
                    .get(name)
                    .map_or_else(deleted, |machine| end_of_boot(machine, before.as_ref()));
                match &end {
                    Some(Ok(os)) => eprintln!("muster: {name} runs {os}"),
                    Some(Err(why)) => {
                        eprintln!("muster: {name} has not come up: {why}");
                        failed.push(name.clone());
                    }
                    None => {}
                }
                end.is_none()
            });
            Ok(self.0.is_empty().then_some(()))
        })
        .await?;
        match failed.is_empty() {
            true => Ok(()),
            false => Err(CliError::PartlyDone(format!(
                "these have not come up: {}",
                confirm::some_of(&failed)
            ))),
        }
    }
}

fn is_off(machine: &Overview) -> bool {
    let state = machine
        .power
        .as_ref()
        .and_then(|power| power.state.as_ref());
    state.is_some_and(|state| state.as_str() == "off")
}

/// The OS that a machine runs after a new boot, or why it does not. None while it may still come.
fn end_of_boot(machine: &Overview, before: Option<&Time>) -> Option<Result<String, String>> {
    let os = machine
        .diskless
        .as_ref()
        .filter(|os| Some(&os.since) != before)?;
    Some(os.failure.clone().map_or_else(|| Ok(os.title.clone()), Err))
}

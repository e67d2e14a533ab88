//! `muster machines install --wait`: follows installs until all have ended. It prints each step, but for several machines on
//! a terminal only their failures and a live line of counts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use muster_types::machines::{BootStep, Fact, Install, Phase};
use muster_types::power::{PowerActionWord, PowerProgress};
use muster_types::values::Time;

use crate::machines::timeline;
use crate::overview::{self, Overview};
use crate::requests::{if_allowed, read};
use crate::resource::{search, until};
use crate::{CliError, Context, progress, terminal};

pub const GOES_ON: &str = "the cluster goes on with the installs; see `muster machines list`";

/// An install that is followed.
pub struct FollowedInstall {
    pub install: Install,
    /// The machine at the last look.
    pub machine: Overview,
    /// The times and the texts of the steps that were printed.
    printed: BTreeSet<(String, String)>,
    /// Once it has ended: whether it has succeeded, or why not.
    pub result: Option<Result<(), InstallFailure>>,
}

/// Why a machine will not be installed.
#[derive(PartialEq)]
pub struct InstallFailure {
    /// The phase in which its install has ended. None if that has not ended.
    pub phase: Option<Phase>,
    pub why: String,
}

impl InstallFailure {
    fn while_open(why: impl Into<String>) -> Self {
        Self {
            phase: None,
            why: why.into(),
        }
    }
}

impl fmt::Display for InstallFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(phase) = &self.phase {
            write!(f, "{phase}: ")?;
        }
        f.write_str(&terminal::one_line(&self.why))
    }
}

impl FollowedInstall {
    pub fn new(install: Install) -> Self {
        Self {
            install,
            machine: Overview::default(),
            printed: BTreeSet::new(),
            result: None,
        }
    }

    pub fn failure(&self) -> Option<&InstallFailure> {
        self.result.as_ref()?.as_ref().err()
    }

    /// How far an unfinished install has come.
    pub fn stage(&self) -> &'static str {
        match self.install.phase {
            _ if self.machine.is_late() => "its boot has stalled",
            Phase::Open => "its installer is running",
            _ if has_booted(&self.machine, &self.install) => {
                "it has booted, but not into its installer"
            }
            _ => "it has not booted yet",
        }
    }
}

/// As in `38 installed, 1 failed, 1 unfinished`.
pub fn counts(all: &[FollowedInstall]) -> String {
    let failed = all
        .iter()
        .filter(|followed| followed.failure().is_some())
        .count();
    let unfinished = all
        .iter()
        .filter(|followed| followed.result.is_none())
        .count();
    format!(
        "{} installed, {failed} failed, {unfinished} unfinished",
        all.len() - failed - unfinished
    )
}

/// Prints a text for people. Beside the output for a program it goes to standard error.
pub fn say(context: &Context, text: &str) -> Result<(), CliError> {
    if context.printer.for_programs() {
        eprintln!("{text}");
    }
    context.printer.done(text)
}

/// Returns when all installs have ended. The wait goes on while nodes fail. If it is given up, `all` has what is known.
pub async fn until_ended(context: &Context, all: &mut [FollowedInstall]) -> Result<(), CliError> {
    let widest = all
        .iter()
        .map(|followed| followed.install.machine.len())
        .max();
    let follower = Follower {
        context,
        name_width: widest.filter(|_| all.len() > 1),
        shows_steps: all.len() == 1 || !context.printer.is_brief(),
    };
    until(GOES_ON, async || {
        follower.look(all).await?;
        progress::set_counts((!follower.shows_steps).then(|| counts(all)));
        Ok(all
            .iter()
            .all(|followed| followed.result.is_some())
            .then_some(()))
    })
    .await
}

struct Follower<'a> {
    context: &'a Context,
    /// With several machines, each line has a name of this width.
    name_width: Option<usize>,
    shows_steps: bool,
}

impl Follower<'_> {
    async fn look(&self, followed: &mut [FollowedInstall]) -> Result<(), CliError> {
        let open: Vec<&mut FollowedInstall> = followed
            .iter_mut()
            .filter(|install| install.result.is_none())
            .collect();
        let mut machines = self.machines(&open).await?;
        if self.context.client.was_stale() && machines.len() < open.len() {
            return Ok(());
        }
        let is_alone = open.len() == 1;
        for followed in open {
            match machines.remove(&followed.install.uuid) {
                // Nearly every step changes `last_seen` or the flag, so a large rack needs few requests.
                Some(machine) if machine == followed.machine && !is_alone => {}
                Some(machine) => self.advance(followed, machine).await?,
                None => {
                    followed.result = Some(Err(InstallFailure::while_open(
                        "the machine was deleted, or you may no longer read it",
                    )))
                }
            }
        }
        Ok(())
    }

    /// The machines of these installs by their UUIDs, and perhaps others.
    async fn machines(
        &self,
        open: &[&mut FollowedInstall],
    ) -> Result<BTreeMap<String, Overview>, CliError> {
        let by_uuid = |found: Vec<Overview>| {
            found
                .into_iter()
                .map(|machine| (machine.uuid.clone(), machine))
        };
        let mut machines = BTreeMap::new();
        if open.len() > overview::KEYS_PER_SEARCH {
            // Each search reads all machines, so one of them finds most.
            let under_way = search("machines", Some("phase in (armed, open)"));
            machines.extend(by_uuid(read(
                &overview::fields(self.context, under_way, &[]).await?.into(),
            )?));
        }
        let uuids = open.iter().map(|followed| &followed.install.uuid);
        let others: Vec<String> = uuids
            .filter(|uuid| !machines.contains_key(*uuid))
            .cloned()
            .collect();
        machines.extend(by_uuid(overview::by(self.context, "uuid", &others).await?));
        Ok(machines)
    }

    async fn advance(
        &self,
        followed: &mut FollowedInstall,
        machine: Overview,
    ) -> Result<(), CliError> {
        // Another node may not have the request yet.
        let Some(install) = machine
            .install
            .clone()
            .filter(|install| install.order >= followed.install.order)
        else {
            return Ok(());
        };
        if install.order > followed.install.order {
            followed.result = Some(Err(InstallFailure::while_open(format!(
                "{} has requested another install",
                install.ordered_by
            ))));
            return Ok(());
        }
        let mut steps = Vec::new();
        let has_steps = has_booted(&machine, &install) || install.phase != Phase::Armed;
        // The last step has the installer's own reason for a failure.
        if has_steps && (self.shows_steps || install.phase == Phase::Failed) {
            steps =
                if_allowed(timeline::steps(self.context, &machine.uuid).await)?.unwrap_or_default();
        }
        for step in steps
            .iter()
            .filter(|step| self.shows_steps && step.fact != Fact::Install)
        {
            let text = step_text(step);
            let elapsed = since_request(&install, &step.at)
                .or_else(|| since_request(&install, step.until.as_ref()?));
            if let Some(elapsed) = elapsed
                && followed.printed.insert((step.at.0.clone(), text.clone()))
            {
                self.print(&machine, elapsed, &text)?;
            }
        }
        followed.result = result(&machine, &install, &steps);
        if let Some(result) = followed
            .result
            .as_ref()
            .filter(|result| self.shows_steps || result.is_err())
        {
            let end = install
                .ended_at
                .clone()
                .unwrap_or_else(|| Time(Timestamp::now().to_string()));
            let text = match result {
                Ok(()) if install.phase == Phase::Unconfirmed => {
                    "started; this installer cannot report its result".to_owned()
                }
                Ok(()) => "installed".to_owned(),
                Err(failure) => failure.to_string(),
            };
            self.print(
                &machine,
                since_request(&install, &end).unwrap_or_default(),
                &text,
            )?;
        }
        (followed.install, followed.machine) = (install, machine);
        Ok(())
    }

    fn print(&self, machine: &Overview, elapsed: Duration, text: &str) -> Result<(), CliError> {
        let name = self
            .name_width
            .map(|width| format!("{:width$}  ", machine.name))
            .unwrap_or_default();
        let line = format!(
            "{}  {name}{}",
            progress::clock(elapsed),
            terminal::one_line(text)
        );
        say(self.context, &line)
    }
}

fn step_text(step: &BootStep) -> String {
    match timeline::detail(step) {
        detail if detail.is_empty() => timeline::title(step),
        detail => format!("{}: {detail}", timeline::title(step)),
    }
}

fn has_booted(machine: &Overview, install: &Install) -> bool {
    machine
        .last_seen
        .as_ref()
        .is_some_and(|seen| since_request(install, seen).is_some())
}

/// None for a time before the request.
fn since_request(install: &Install, time: &Time) -> Option<Duration> {
    let time: Timestamp = time.0.parse().ok()?;
    time.duration_since(install.ordered_at.0.parse().ok()?)
        .try_into()
        .ok()
}

/// None while the install can still succeed by itself.
fn result(
    machine: &Overview,
    install: &Install,
    steps: &[BootStep],
) -> Option<Result<(), InstallFailure>> {
    let ending = steps
        .iter()
        .rfind(|step| step.phase.as_ref() == Some(&install.phase));
    let why = ending
        .map(|step| step.why.as_str())
        .or(install.why.as_deref())
        .unwrap_or_default();
    Some(match &install.phase {
        Phase::Installed | Phase::Unconfirmed => Ok(()),
        phase if install.ended_at.is_some() => Err(InstallFailure {
            phase: Some(phase.clone()),
            why: why.to_owned(),
        }),
        _ if install.suspended == Some(true) => Err(InstallFailure::while_open(
            "suspended by a restore; request the install again",
        )),
        Phase::Armed => Err(InstallFailure::while_open(format!(
            "not powered on: {}; the install stays pending",
            failed_netboot(machine, install)?
        ))),
        _ => return None,
    })
}

fn failed_netboot<'a>(machine: &'a Overview, install: &Install) -> Option<&'a str> {
    let action = machine.power.as_ref()?.order.as_ref()?;
    let has_failed = action.id >= install.order
        && action.action == PowerActionWord::Netboot
        && action.phase == PowerProgress::Failed;
    action.why.as_deref().filter(|_| has_failed)
}

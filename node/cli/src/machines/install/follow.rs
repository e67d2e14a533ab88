//! `muster machines install --wait`: prints each step of installs, until all have ended.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use muster_client::Call;
use muster_types::machines::{BootStep, Fact, GET_MACHINE_PARAMS, Install, Phase};
use muster_types::power::{Action, Progress};
use muster_types::values::Time;

use crate::machines::timeline;
use crate::overview::{self, Overview};
use crate::requests::{if_allowed, read};
use crate::resource::{search, stored, until};
use crate::{Context, Error, progress, terminal};

pub const GOES_ON: &str = "the cluster goes on with the installs; see `muster machines list`";

/// The OSes whose keys do not go to root if the param `admin-user` is not set. Talos has no SSH server.
const OTHER_LOGINS: [(&str, Option<&str>); 3] = [
    ("flatcar", Some("core")),
    ("fedora-coreos", Some("core")),
    ("talos", None),
];

/// With more machines than this, no `ssh` commands are printed.
const LOGINS_MAX: usize = 200;

/// An install that is followed.
pub struct FollowedInstall {
    pub install: Install,
    /// The machine at the last look.
    machine: Overview,
    /// The times and the texts of the steps that were printed.
    printed: BTreeSet<(String, String)>,
    /// Once it has ended: whether it has succeeded, or why not.
    pub result: Option<Result<(), String>>,
}

/// Returns the installs when all have ended. The wait goes on while nodes fail.
pub async fn until_ended(
    context: &Context,
    installs: Vec<Install>,
) -> Result<Vec<FollowedInstall>, Error> {
    let name_width = installs
        .iter()
        .map(|install| install.machine.len())
        .max()
        .filter(|_| installs.len() > 1);
    let follower = Follower {
        context,
        name_width,
    };
    let followed = installs.into_iter().map(|install| {
        (
            install.uuid.clone(),
            FollowedInstall {
                install,
                machine: Overview::default(),
                printed: BTreeSet::new(),
                result: None,
            },
        )
    });
    let mut followed: BTreeMap<String, FollowedInstall> = followed.collect();
    until(GOES_ON, async || {
        follower.look(&mut followed).await?;
        Ok(followed
            .values()
            .all(|install| install.result.is_some())
            .then_some(()))
    })
    .await?;
    let mut ended: Vec<FollowedInstall> = followed.into_values().collect();
    ended.sort_by(|left, right| left.install.machine.cmp(&right.install.machine));
    Ok(ended)
}

struct Follower<'a> {
    context: &'a Context,
    /// With several machines, each line has a name of this width.
    name_width: Option<usize>,
}

impl Follower<'_> {
    async fn look(&self, followed: &mut BTreeMap<String, FollowedInstall>) -> Result<(), Error> {
        let open: Vec<&mut FollowedInstall> = followed
            .values_mut()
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
                    followed.result = Some(Err(
                        "the machine was deleted, or you may no longer read it".to_owned(),
                    ))
                }
            }
        }
        Ok(())
    }

    /// The machines of these installs by their UUIDs, and perhaps others.
    async fn machines(
        &self,
        open: &[&mut FollowedInstall],
    ) -> Result<BTreeMap<String, Overview>, Error> {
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
    ) -> Result<(), Error> {
        // Another node may not have the request yet.
        let Some(install) = machine
            .install
            .clone()
            .filter(|install| install.order >= followed.install.order)
        else {
            return Ok(());
        };
        if install.order > followed.install.order {
            followed.result = Some(Err(format!(
                "{} has requested another install",
                install.ordered_by
            )));
            return Ok(());
        }
        let has_booted = machine
            .last_seen
            .as_ref()
            .is_some_and(|seen| since_request(&install, seen).is_some());
        let mut steps = Vec::new();
        if has_booted || install.phase != Phase::Armed {
            steps =
                if_allowed(timeline::steps(self.context, &machine.uuid).await)?.unwrap_or_default();
        }
        for step in steps.iter().filter(|step| step.fact != Fact::Install) {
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
        if let Some(result) = &followed.result {
            let end = install
                .ended_at
                .clone()
                .unwrap_or_else(|| Time(Timestamp::now().to_string()));
            let text = match result {
                Ok(()) if install.phase == Phase::Unconfirmed => {
                    "started; this installer cannot report its result"
                }
                Ok(()) => "installed",
                Err(why) => why,
            };
            self.print(
                &machine,
                since_request(&install, &end).unwrap_or_default(),
                text,
            )?;
        }
        (followed.install, followed.machine) = (install, machine);
        Ok(())
    }

    fn print(&self, machine: &Overview, elapsed: Duration, text: &str) -> Result<(), Error> {
        let name = self
            .name_width
            .map(|width| format!("{:width$}  ", machine.name))
            .unwrap_or_default();
        let line = format!(
            "{}  {name}{}",
            progress::clock(elapsed),
            terminal::one_line(text)
        );
        if self.context.printer.for_programs() {
            eprintln!("{line}");
        }
        self.context.printer.done(&line)
    }
}

fn step_text(step: &BootStep) -> String {
    match timeline::detail(step) {
        detail if detail.is_empty() => timeline::title(step),
        detail => format!("{}: {detail}", timeline::title(step)),
    }
}

/// None for a time before the request.
fn since_request(install: &Install, time: &Time) -> Option<Duration> {
    let time: Timestamp = time.0.parse().ok()?;
    time.duration_since(install.ordered_at.0.parse().ok()?)
        .try_into()
        .ok()
}

/// None while the install can still succeed by itself.
fn result(machine: &Overview, install: &Install, steps: &[BootStep]) -> Option<Result<(), String>> {
    let ending = steps
        .iter()
        .rfind(|step| step.phase.as_ref() == Some(&install.phase));
    let why = ending
        .map(|step| step.why.as_str())
        .or(install.why.as_deref())
        .unwrap_or_default();
    Some(match &install.phase {
        Phase::Installed | Phase::Unconfirmed => Ok(()),
        phase if install.ended_at.is_some() => Err(format!("{phase}: {why}")),
        _ if install.suspended == Some(true) => {
            Err("suspended by a restore; request the install again".to_owned())
        }
        Phase::Armed => Err(format!(
            "not powered on: {}; the install stays pending",
            failed_netboot(machine, install)?
        )),
        _ => return None,
    })
}

fn failed_netboot<'a>(machine: &'a Overview, install: &Install) -> Option<&'a str> {
    let action = machine.power.as_ref()?.order.as_ref()?;
    let has_failed = action.id >= install.order
        && action.action == Action::Netboot
        && action.phase == Progress::Failed;
    action.why.as_deref().filter(|_| has_failed)
}

/// Prints how to log in to the installed machines. It is an error if there are others.
pub async fn conclude(context: &Context, ended: &[FollowedInstall]) -> Result<(), Error> {
    let (mut logins, mut failures) = (Vec::new(), Vec::new());
    for FollowedInstall {
        install,
        machine,
        result,
        ..
    } in ended
    {
        match result {
            Some(Err(why)) => {
                failures.push(format!("{}: {}", install.machine, terminal::one_line(why)))
            }
            _ if context.printer.for_programs() || ended.len() > LOGINS_MAX => {}
            _ if ended.len() == 1 => logins.extend(ssh_command(context, machine, install).await),
            _ => logins.extend(
                ssh_command(context, machine, install)
                    .await
                    .map(|command| format!("{command}  # {}", machine.name)),
            ),
        }
    }
    if !logins.is_empty() {
        context.printer.done(&format!(
            "The first boot can take a few minutes. Then log in with:\n  {}",
            logins.join("\n  ")
        ))?;
    }
    let failed = failures.len();
    if let Some(first) = ended
        .iter()
        .find(|followed| followed.install.phase == Phase::Failed)
    {
        failures.push(format!(
            "for more, run `muster machines report {}`",
            first.install.machine
        ));
    }
    Error::unless_all_done(ended.len() - failed, failed, failures.join("\nmuster: "))
}

/// The install has succeeded, so what cannot be read here is no error.
async fn ssh_command(context: &Context, machine: &Overview, install: &Install) -> Option<String> {
    let bootenv = stored::find(context, &["bootenvs", &install.bootenv])
        .await
        .ok()
        .flatten()
        .unwrap_or_default();
    let os = bootenv["system"].as_str().unwrap_or(&install.bootenv);
    let default_user = OTHER_LOGINS
        .iter()
        .find(|(name, _)| *name == os)
        .map_or(Some("root"), |(_, user)| *user)?;
    let params = context
        .client
        .ask(Call::to(&GET_MACHINE_PARAMS, &[&machine.uuid]))
        .await
        .map(|page| page.items)
        .unwrap_or_default();
    let admin = params
        .iter()
        .find(|param| param.name == "admin-user")
        .and_then(|param| param.value.as_str());
    // People paste the command into a shell.
    let is_user_name = |name: &&str| {
        name.starts_with(char::is_alphabetic)
            && name
                .chars()
                .all(|sign| sign.is_ascii_alphanumeric() || "_-".contains(sign))
    };
    let user = admin.filter(is_user_name).unwrap_or(default_user);
    Some(format!(
        "ssh {user}@{}",
        machine.addresses().next().unwrap_or(&machine.name)
    ))
}

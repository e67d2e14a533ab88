//! What a site does with its content, as far as its state shows.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use muster_render::template::trial::varied;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::{JobCommand, JobOrder};
use muster_storage::model::{Bootenv, Machine, ObjectKind, Token};

use crate::rest::write::permit;

/// A job is tried on so many of the machines that it last had.
const MACHINES_MAX: usize = 5;

/// The most tokens with different permissions that are tried.
const TOKENS_MAX: usize = 200;

/// One thing to try.
pub enum ContentUse {
    /// A machine, as if it had the bootenv of an install.
    Install(Box<Machine>),
    Job(JobOrder),
    /// A token, and a job that it may request now.
    Token(Box<Token>, JobOrder),
}

impl fmt::Display for ContentUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Install(machine) => write!(
                f,
                "an install of `{}` on machine `{}`",
                machine.bootenv, machine.name
            ),
            Self::Job(order) => write!(f, "a job of `{}`", order.name),
            Self::Token(token, order) => {
                let name = token.name.clone().unwrap_or_else(|| token.id());
                write!(
                    f,
                    "a job of `{}` with token `{name}` of user `{}`",
                    order.name, token.user
                )
            }
        }
    }
}

pub fn of_site(state: &State) -> Vec<ContentUse> {
    [jobs(state), tokens(state), installs(state)]
        .into_iter()
        .flatten()
        .collect()
}

/// Machines of each sort: with the OS that they last got, or else with each one that has its medium.
fn installs(state: &State) -> Vec<ContentUse> {
    let with = |machine: &Machine, bootenv: &str| Machine {
        bootenv: bootenv.to_owned(),
        ..machine.clone()
    };
    let (mut candidates, mut new) = (Vec::new(), Vec::new());
    for machine in state.all::<Machine>() {
        match state.install(machine.uuid) {
            Some(install) => candidates.push(with(machine, &install.bootenv)),
            None => new.push(machine),
        }
    }
    let installers = || state.all::<Bootenv>().filter(|bootenv| bootenv.installs);
    let mut chosen: Vec<Machine> = varied(candidates.iter().collect())
        .into_iter()
        .cloned()
        .collect();
    for machine in varied(new) {
        let usable =
            installers().filter(|bootenv| state.lacking(bootenv, Some(machine)).is_empty());
        chosen.extend(usable.map(|bootenv| with(machine, &bootenv.name)));
    }
    chosen
        .into_iter()
        .map(Box::new)
        .map(ContentUse::Install)
        .collect()
}

/// The last job of each workflow and task. Those of the site that have had none are tried on any machine.
fn jobs(state: &State) -> Vec<ContentUse> {
    let mut orders = BTreeMap::new();
    for (job, _) in state.all_jobs().rev().filter(|(job, _)| !job.is_inline) {
        let machines = state.runs(job.id).map(|run| run.machine);
        let present = machines.filter(|machine| state.machine_with_uuid(*machine).is_some());
        orders.entry(job.name.clone()).or_insert_with(|| JobOrder {
            name: job.name.clone(),
            machines: present.take(MACHINES_MAX).collect(),
            params: job.params.clone(),
            sealed: job.sealed.clone(),
            power: job.power,
            ..JobOrder::default()
        });
    }
    for (_, name) in
        runnable(state).filter(|(kind, name)| state.content_with(*kind, name).is_none())
    {
        orders
            .entry(name.clone())
            .or_insert_with(|| order(name, state.all().next()));
    }
    orders.into_values().map(ContentUse::Job).collect()
}

fn tokens(state: &State) -> Vec<ContentUse> {
    let mut seen = BTreeSet::new();
    let valid = state
        .tokens()
        .filter(|token| token.expires_at > state.time());
    let distinct = valid.filter(|token| seen.insert((&token.user, &token.roles)));
    let limited = distinct.filter_map(|token| {
        Some((
            token,
            Permissions::of_token(state, token)
                .filter(|permissions| !permissions.is_administrator())?,
        ))
    });
    let mut uses = Vec::new();
    for (token, permissions) in limited.take(TOKENS_MAX) {
        let may_run =
            |machine: &&Machine| permissions.may(Verb::Run, &AccessTarget::machine(machine));
        let Some(machine) = state.all().find(may_run) else {
            continue;
        };
        let is_permitted = |order: &JobOrder| {
            permit::check(
                &permissions,
                state,
                &JobCommand::Order(order.clone()).into(),
            )
            .is_ok()
        };
        let orders = runnable(state).map(|(_, name)| order(name, Some(machine)));
        uses.extend(
            orders
                .filter(is_permitted)
                .map(|order| ContentUse::Token(Box::new(token.clone()), order)),
        );
    }
    uses
}

/// All workflows, and then all tasks.
fn runnable(state: &State) -> impl Iterator<Item = (ObjectKind, String)> {
    let records = [ObjectKind::Workflow, ObjectKind::Task]
        .into_iter()
        .flat_map(|kind| state.objects_after(kind, None));
    records.map(|record| (record.object.kind(), record.object.key()))
}

fn order(name: String, machine: Option<&Machine>) -> JobOrder {
    JobOrder {
        name,
        machines: machine.iter().map(|machine| machine.uuid).collect(),
        ..JobOrder::default()
    }
}

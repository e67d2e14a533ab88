//! Merges the bootenv of a machine from a file with the one that an install or a job has set, and warns of installers
//! that no install uses.

use std::collections::BTreeMap;

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{
    Applied, AppliedBootenv, Install, InstallPhase, LOCAL, Machine, Object, ObjectKind,
};
use muster_types::Problem;

use super::Warning;

/// The result.
pub struct Settled {
    /// The bootenv that the machine gets.
    pub bootenv: String,
    /// Whether the machine had its bootenv from an install or a job, and not from a person.
    pub by_install: bool,
    /// A warning about it.
    pub warning: Option<Warning>,
}

/// A machine keeps the bootenv that an install gave it, unless the file has a new one. `said` is the bootenv in
/// the file, `last` is what the cluster remembers of the last apply.
pub fn settle(
    state: &State,
    machine: &Machine,
    said: &str,
    last: Option<&Applied>,
) -> Result<Settled, Problem> {
    let before = last.and_then(|last| last.bootenv.as_ref());
    if said != machine.bootenv && state.has_bootenv_by_job(machine) {
        return settle_with_job(state, machine, said, before);
    }
    let given = state.install(machine.uuid).filter(|install| {
        let is_over = before.is_some_and(|before| before.after == Some(install.order));
        machine.bootenv == install.gave() && !is_over
    });
    let mut settled = Settled {
        bootenv: said.to_owned(),
        by_install: given.is_some(),
        warning: None,
    };
    if let Some(install) = given.filter(|_| said != machine.bootenv) {
        let installs = state.bootenv(said).is_some_and(|bootenv| bootenv.installs);
        let is_installer = said == install.bootenv && installs;
        let is_as_last = before.is_some_and(|before| before.said == said);
        if said == LOCAL || is_installer || is_as_last {
            let is_news = said != LOCAL && last.is_some() && !is_as_last;
            settled.warning = is_news.then(|| no_order(machine, install));
            settled.bootenv.clone_from(&machine.bootenv);
            return Ok(settled);
        }
    }
    state.check_bootenv_change(machine, said)?;
    Ok(settled)
}

/// A machine keeps the bootenv of a step `boot`. A file with a new one has to wait for the end of the job.
fn settle_with_job(
    state: &State,
    machine: &Machine,
    said: &str,
    before: Option<&AppliedBootenv>,
) -> Result<Settled, Problem> {
    let is_new = ![LOCAL, state.configured_bootenv(machine)].contains(&said)
        && before.is_none_or(|before| before.said != said);
    if is_new {
        state.check_bootenv_change(machine, said)?;
    }
    Ok(Settled {
        bootenv: if is_new { said } else { &machine.bootenv }.to_owned(),
        by_install: true,
        warning: None,
    })
}

/// What the next apply must know when the file had `said` and the machine got `bootenv`.
pub fn remembered(state: &State, machine: &Machine, said: &str, bootenv: &str) -> AppliedBootenv {
    let install = state.install(machine.uuid);
    let changed = install.filter(|install| install.gave() != bootenv);
    AppliedBootenv {
        said: said.to_owned(),
        after: changed.map(|install| install.order),
    }
}

/// Tells people who put an installer into a file how to start an install: the file alone does not do that.
fn no_order(machine: &Machine, install: &Install) -> Warning {
    let (name, bootenv) = (&machine.name, &install.bootenv);
    let command = format!("`muster machines install {name} --bootenv {bootenv}`");
    let text = match install.phase {
        InstallPhase::Failed => format!(
            "the install with bootenv `{bootenv}` failed, and the machine boots from its disk; to try again, \
             run {command}"
        ),
        InstallPhase::Cancelled => format!(
            "the install with bootenv `{bootenv}` was cancelled, and the machine boots from its disk; to \
             install it, run {command}"
        ),
        InstallPhase::Unconfirmed => format!(
            "the machine got the installer of bootenv `{bootenv}`, which cannot report, and boots from its \
             disk; to install it again, run {command}"
        ),
        InstallPhase::Armed | InstallPhase::Open | InstallPhase::Installed => format!(
            "the machine is already installed with bootenv `{bootenv}` and keeps booting from its disk; to \
             install it again, run {command}"
        ),
    };
    Warning {
        kind: ObjectKind::Machine,
        key: name.clone(),
        text,
    }
}

/// One warning for each installing bootenv that machines among `written` have without an install.
pub fn without_install(
    permissions: &Permissions,
    state: &State,
    written: &[&Object],
) -> Vec<Warning> {
    let mut by_bootenv = BTreeMap::<&str, (&str, usize)>::new();
    for object in written {
        if let Object::Machine(machine) = object
            && lacks_install(state, machine)
            && permissions.may(Verb::Read, &AccessTarget::machine(machine))
            && permissions.may(
                Verb::Read,
                &AccessTarget::named(ObjectKind::Bootenv, &*machine.bootenv),
            )
        {
            by_bootenv
                .entry(&machine.bootenv)
                .and_modify(|(_, others)| *others += 1)
                .or_insert((&machine.name, 0));
        }
    }
    let warnings = by_bootenv.into_iter().map(|(bootenv, (first, others))| {
        let mut text = format!(
            "bootenv `{bootenv}` alone starts no install, so the machine boots from its disk; run \
             `muster machines install {first} --bootenv {bootenv}`"
        );
        if others > 0 {
            text += &format!(". The same goes for {others} more; choose many with -l or --where");
        }
        Warning {
            kind: ObjectKind::Machine,
            key: first.to_owned(),
            text,
        }
    });
    warnings.collect()
}

fn lacks_install(state: &State, machine: &Machine) -> bool {
    // A machine that was sent need not have its UUID.
    let install = || state.active_install(state.machine(&machine.name)?.uuid);
    state
        .bootenv(&machine.bootenv)
        .is_some_and(|bootenv| bootenv.installs)
        && install().is_none_or(|install| install.bootenv != machine.bootenv)
}

//! Keeps an old site file from undoing what an install or a job has decided, and warns of installers that no install
//! uses.

use std::collections::BTreeMap;

use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{
    AppliedBootenv, Install, InstallPhase, LOCAL, Machine, Object, ObjectKind,
};
use muster_storage::{Revision, State};

use super::Warning;

/// The decision of an install, a job or a pool about what a machine boots. Only a new bootenv in a file overrules it.
pub struct Decided<'a> {
    state: &'a State,
    machine: &'a Machine,
    /// What the last apply has said.
    last: Option<&'a AppliedBootenv>,
    install: Option<&'a Install>,
}

impl<'a> Decided<'a> {
    /// None if a person or a file has had the last word.
    pub fn of(
        state: &'a State,
        machine: &'a Machine,
        last: Option<&'a AppliedBootenv>,
    ) -> Option<Self> {
        let install = state.install(machine.uuid).filter(|install| {
            install.gave() == state.bootenv_of(machine)
                && last.is_none_or(|last| last.after != Some(install.order))
        });
        // A release ends the record of the last install.
        let by_pool = state.pooled(machine.uuid).is_some() && state.bootenv_of(machine) == LOCAL;
        (install.is_some() || by_pool || state.has_bootenv_by_job(machine)).then_some(Self {
            state,
            machine,
            last,
            install,
        })
    }

    /// Whether a file with this bootenv asks for nothing new: it is unchanged, or it describes the machine as it is.
    pub fn stands_against(&self, said: &str) -> bool {
        let (state, machine) = (self.state, self.machine);
        let present = [
            machine.bootenv.as_str(),
            state.configured_bootenv(machine),
            state.bootenv_of(machine),
        ];
        self.is_unchanged(said)
            || present.contains(&said)
            || said == LOCAL
            || self.install_by(said).is_some()
    }

    /// A warning if a file newly names the installer of an install that has ended.
    pub fn warning(&self, said: &str) -> Option<Warning> {
        let install = self.install_by(said)?;
        (!install.is_active() && !self.is_unchanged(said)).then(|| no_order(self.machine, install))
    }

    fn is_unchanged(&self, said: &str) -> bool {
        self.last.is_some_and(|last| last.said == said)
    }

    fn install_by(&self, bootenv: &str) -> Option<&'a Install> {
        let installs = self.state.bootenv(bootenv).is_some_and(|it| it.installs);
        self.install
            .filter(|install| installs && install.bootenv == bootenv)
    }
}

/// The last install of a machine, if this bootenv overrules it. The next apply must know that.
pub fn overruled_install(state: &State, machine: &Machine, bootenv: &str) -> Option<Revision> {
    let install = state.install(machine.uuid)?;
    (install.gave() != bootenv).then_some(install.order)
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

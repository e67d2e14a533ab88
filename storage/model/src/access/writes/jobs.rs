//! The permissions for jobs: `run` on each machine, `use` on what runs, and the permissions of the steps that are built in.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{Check, Denied};
use crate::access::texts::texts_in;
use crate::access::{AccessTarget, JOBS, Permissions, Scope, Verb};
use crate::command::{Actor, JobCommand, Steering};
use crate::{Job, Object, ObjectKind, Profile, Reference, Run, State, StepWork, Task};

impl Permissions {
    /// Decides whether a job may do its steps on these machines.
    pub(crate) fn check_steps<'r>(
        &self,
        state: &State,
        job: &Job,
        runs: impl Iterator<Item = &'r Run>,
    ) -> Result<(), Denied> {
        Check::unless_administrator(self, state, |check| check.steps(job, runs))
    }
}

impl Check<'_> {
    pub(super) fn job(&self, command: &JobCommand) -> Result<(), Denied> {
        let (permissions, state) = (self.permissions, self.state);
        match command {
            JobCommand::Order(order) => {
                order
                    .machines
                    .iter()
                    .try_for_each(|it| self.machine(*it).map(drop))?;
                // The steps can depend on the user, because a claim steers only the jobs of its own.
                let plan = state.plan(order, &Actor(permissions.user().to_owned()), state.time());
                for name in &plan.workflows {
                    self.names(&Reference::needed(ObjectKind::Workflow, name))?;
                }
                self.steps(&plan.job, plan.runs.iter())
            }
            JobCommand::Steer {
                job: id,
                how,
                machines,
            } => {
                let hidden = || Denied::Hidden {
                    kind: "job",
                    key: id.to_string(),
                };
                let (job, _) = state
                    .job(*id)
                    .filter(|_| permissions.sees_job(state, *id))
                    .ok_or_else(hidden)?;
                // What is said about one machine can let all others go on.
                let mut runs = state
                    .runs(*id)
                    .map(AsRef::as_ref)
                    .filter(|it: &&Run| it.phase.is_open());
                machines
                    .iter()
                    .try_for_each(|it| self.machine(*it).map(drop))?;
                match how {
                    Steering::Pause => runs.try_for_each(|it| self.runs_on(it.machine)),
                    Steering::Cancel if machines.is_empty() => {
                        runs.try_for_each(|it| self.runs_on(it.machine))
                    }
                    _ => self.steps(job, runs),
                }
            }
            JobCommand::Delete { job } => self.delete_job(*job),
            JobCommand::Invite { machine, .. } | JobCommand::Dismiss { machine } => {
                self.runs_on(*machine)
            }
            _ => permissions.require(Verb::Admin, &AccessTarget::all(Scope::Cluster)),
        }
    }

    /// The logs go with the job, so `run` alone is not enough. Older rules with `delete` alone do not gain it either.
    fn delete_job(&self, job: u64) -> Result<(), Denied> {
        let (permissions, state) = (self.permissions, self.state);
        if !permissions.sees_job(state, job) {
            return Err(Denied::Hidden {
                kind: "job",
                key: job.to_string(),
            });
        }
        state.runs(job).try_for_each(|run| {
            let known = state.machine_with_uuid(run.machine);
            let machine =
                known.map_or_else(|| AccessTarget::all(Scope::MACHINES), AccessTarget::machine);
            permissions.require(Verb::Run, &machine)?;
            permissions.require(Verb::Delete, &machine.field(JOBS))
        })
    }

    fn runs_on(&self, machine: uuid::Uuid) -> Result<(), Denied> {
        self.permissions
            .require(Verb::Run, &AccessTarget::machine(self.machine(machine)?))
    }

    fn steps<'r>(&self, job: &Job, runs: impl Iterator<Item = &'r Run>) -> Result<(), Denied> {
        self.named_in(job)?;
        let mut lists = BTreeSet::new();
        // For each profile, whether a task keeps something in it.
        let mut profiles = BTreeMap::<&str, bool>::new();
        for run in runs {
            self.steps_of(job, run)?;
            for (step, _) in job.steps_of(run) {
                lists.extend(run.delegates.get(&step));
                if let Some(profile) = run.profile(step) {
                    let keeps = |task: &Task| task.kept().next().is_some();
                    *profiles.entry(profile).or_default() |= job.task(step).is_some_and(keeps);
                }
            }
        }
        let delegates = lists
            .into_iter()
            .filter_map(|it: usize| job.delegates.get(it));
        // One that was deleted since the order is never chosen.
        for delegate in delegates
            .flatten()
            .filter(|it| self.known_machine(**it).is_some())
        {
            self.runs_on(*delegate)?;
        }
        profiles
            .into_iter()
            .try_for_each(|(name, keeps)| self.profile_of_task(name, keeps))
    }

    /// A script sees the secrets of its profile, as one on a machine with that profile does. A lock changes nothing in
    /// the profile, so it needs no further permission.
    fn profile_of_task(&self, name: &str, keeps: bool) -> Result<(), Denied> {
        self.names(&Reference::needed(ObjectKind::Profile, name))?;
        if !keeps {
            return Ok(());
        }
        let target = AccessTarget::named(ObjectKind::Profile, name).field("params");
        self.permissions.require(Verb::Write, &target)?;
        let profile = Object::Profile(Profile::named(name));
        self.permissions
            .check_reach(self.state, Verb::Write, &profile, &["params".to_owned()])
    }

    /// The tasks, bootenvs and templates of a job.
    fn named_in(&self, job: &Job) -> Result<(), Denied> {
        for step in &job.steps {
            let named = match &step.work {
                StepWork::Task(_) if job.is_inline => {
                    self.permissions
                        .require(Verb::Write, &AccessTarget::any(ObjectKind::Task))?;
                    None
                }
                StepWork::Task(name) => Some(Reference::needed(ObjectKind::Task, name)),
                StepWork::Install(bootenv) | StepWork::Boot(bootenv) => {
                    Reference::to_bootenv(bootenv, true)
                }
                _ => None,
            };
            named.map_or(Ok(()), |it| self.names(&it))?;
        }
        let of_steps = job.steps.iter().flat_map(|it| it.params.values());
        self.hooks_in(job.params.values().chain(of_steps).collect())
    }

    /// A param may be a hook, which names a template.
    pub(super) fn hooks_in(&self, values: Vec<&Value>) -> Result<(), Denied> {
        for name in texts_in(values) {
            if self.state.template(name).is_some() {
                self.names(&Reference::needed(ObjectKind::Template, name))?;
            }
        }
        Ok(())
    }

    fn steps_of(&self, job: &Job, run: &Run) -> Result<(), Denied> {
        let machine = AccessTarget::machine(self.machine(run.machine)?);
        let mut verbs = BTreeSet::from([Verb::Run]);
        for (number, step) in job.steps_of(run) {
            let sets_bmc = job
                .task(number)
                .is_some_and(|it| it.keeps.iter().any(|it| it == Task::BMC));
            if sets_bmc && self.permissions.holds(&run.name) {
                // The BMC outlasts a claim.
                self.permissions.require_by_rule(Verb::Power, &machine)?;
            }
            verbs.extend((sets_bmc || job.needs_power(number)).then_some(Verb::Power));
            verbs.extend(matches!(step.work, StepWork::Install(_)).then_some(Verb::Install));
            verbs.extend(job.power_action(number).map(Verb::of_action));
            if let StepWork::Firmware(update) = &step.work {
                self.names(&Reference::needed(ObjectKind::Artifact, &update.artifact))?;
            }
            if matches!(step.work, StepWork::Boot(_)) {
                self.permissions
                    .require(Verb::Write, &machine.field("bootenv"))?;
            }
        }
        // A holder could have given the claim any param that its pool allows.
        if !self.permissions.holds(&run.name) {
            self.writes_params(job, &machine)?;
        } else if let Some(unlisted) = self.unlisted_job_param(job, run) {
            self.writes_params(job, &machine).map_err(|_| unlisted)?;
        }
        verbs
            .into_iter()
            .try_for_each(|verb| self.permissions.require(verb, &machine))
    }

    /// A param can decide what a script does.
    fn writes_params(&self, job: &Job, machine: &AccessTarget<'_>) -> Result<(), Denied> {
        // An order may have thousands of params and of machines.
        if self.permissions.may(Verb::Write, &machine.field("params")) {
            return Ok(());
        }
        for name in job.params.keys().chain(job.sealed.keys()) {
            self.permissions
                .require(Verb::Write, &machine.field(format!("params.{name}")))?;
        }
        Ok(())
    }
}

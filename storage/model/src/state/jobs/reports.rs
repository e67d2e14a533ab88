//! What follows from the result of a script, and where its outputs are kept.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use super::flow::one_line;
use crate::command::{PutMode, Rejection, StepReport};
use crate::state::budgets::{Budget, row_cost};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Feature, Job, NextAction, Object, Output, OutputValue, ParamsMut, Profile, Revision, Run,
    RunPhase, StepOutcome, StepResult,
};

impl StepResult {
    fn lacks_report(&self, start: Revision) -> bool {
        self.start == Some(start)
            && self.log.is_none()
            && matches!(
                self.outcome,
                StepOutcome::Interrupted | StepOutcome::Cancelled
            )
    }
}

impl State {
    /// Whether the script with this start was given out, and has no report yet.
    pub fn awaits_report(&self, job: u64, machine: Uuid, start: Revision) -> bool {
        self.run_of(job, machine)
            .zip(self.job(job))
            .is_some_and(|(run, (job, _))| {
                job.running_script(run) == Some(start)
                    || run.results.iter().any(|it| it.lacks_report(start))
            })
    }

    /// A late result is recorded too, and counts if nobody has decided anything in the meantime.
    pub(super) fn report_step(&mut self, context: Context<'_>, report: &StepReport) {
        let found = self
            .run_of(report.job, report.machine)
            .zip(self.job(report.job));
        let Some((mut run, job)) = found.map(|(run, (job, _))| (Run::clone(run), Arc::clone(job)))
        else {
            return;
        };
        let is_refused_reboot = run.phase == RunPhase::Running
            && run.start.is_some_and(|it| it.id == report.start)
            && job.running_script(&run).is_none();
        if is_refused_reboot {
            self.fail_and_disarm(context, &job, run, &report.message);
            self.settle_job(context, &job);
            return;
        }
        let is_present = run.start.is_some_and(|it| it.id == report.start)
            && run.after_reboot.is_none()
            && matches!(run.phase, RunPhase::Running | RunPhase::Interrupted)
            && job.task(run.step).is_some();
        if !is_present {
            return self.record_late(run, report);
        }
        if let Some(silence) = run.results.pop_if(|it| it.start == Some(report.start)) {
            run.since = silence.began_at;
        }
        if Self::is_declined(report) {
            self.pass_on(context, &job, run, report);
            return self.settle_job(context, &job);
        }
        if report.sequel == Some(NextAction::Next) {
            self.note_script_success(&job, &run);
        }
        let accepted = self.accept(context, &job, &run, report);
        match &accepted {
            Ok(_) => run.note(context, StepOutcome::Done, &report.message, report.log),
            Err(why) => run.note(context, StepOutcome::Failed, why, report.log),
        }
        if let Some(result) = run.results.last_mut() {
            result.files.clone_from(&report.files);
        }
        match accepted {
            Err(_) => self.follow_failure(context, &job, run, StepOutcome::Failed),
            Ok(sequel) if report.reboot => {
                run.after_reboot = Some(sequel);
                self.begin(context, &job, run);
            }
            Ok(sequel) => self.follow_script(context, &job, run, sequel),
        }
        self.settle_job(context, &job);
    }

    fn record_late(&mut self, mut run: Run, report: &StepReport) {
        let mut results = run.results.iter_mut();
        let Some(result) = results.find(|it| it.lacks_report(report.start)) else {
            return;
        };
        if report.sequel.is_some() {
            result.outcome = StepOutcome::Done;
        }
        result.message = one_line(&report.message);
        result.log = report.log;
        result.files.clone_from(&report.files);
        self.put_run(run);
    }

    /// Keeps the outputs of a script that has succeeded, and gives what comes next. The error is why the step has failed.
    fn accept(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &Run,
        report: &StepReport,
    ) -> Result<NextAction, String> {
        let sequel = report.sequel.ok_or_else(|| report.message.clone())?;
        if sequel == NextAction::Again && run.repeats >= Run::REPEATS_MAX {
            let most = Run::REPEATS_MAX;
            return Err(format!(
                "the script has asked to run again more than {most} times"
            ));
        }
        if report.reboot && run.delegate.is_some() {
            return Err("a script with `delegate_to` cannot ask for a reboot".to_owned());
        }
        let kept = self.keep_outputs(context, job, run, report);
        kept.map_err(|why| format!("its outputs cannot be kept: {why}"))?;
        Ok(sequel)
    }

    fn keep_outputs(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &Run,
        report: &StepReport,
    ) -> Result<(), Rejection> {
        let author = self.supports(Feature::DiskGrants).then(|| run.worker());
        let outputs = outputs_in(report, run.step, author);
        let known = outputs.iter().filter_map(|it| {
            let key = (it.job, it.machine, it.name.clone());
            self.jobs.outputs.get(&key)
        });
        let freed: u64 = known.map(row_cost).sum();
        let needed: u64 = outputs.iter().map(row_cost).sum();
        self.check_room(Budget::Outputs, freed, needed)?;
        self.keep_params(context, job, run, report)?;
        for output in outputs {
            let key = RowKey::Output(output.job, output.machine, output.name.clone());
            self.put(key, Some(StateRow::Output(Arc::new(output))));
        }
        Ok(())
    }

    /// Writes the outputs that a task keeps into its profile, or into the machine.
    fn keep_params(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &Run,
        report: &StepReport,
    ) -> Result<(), Rejection> {
        let once = job.task(run.step).map_or(&[][..], |it| &it.keeps_once);
        let has_params = !report.params.is_empty() || !report.sealed.is_empty();
        let profile = run.profile(run.step);
        let is_for_machine = has_params && profile.is_none();
        if is_for_machine || report.bmc.is_some() {
            let mut machine = self.named_machine(report.machine)?.clone();
            machine.bmc = report.bmc.clone().map(Box::new).or(machine.bmc);
            let mut machine = Object::Machine(machine);
            let mut written = Vec::new();
            if is_for_machine {
                written = self.written_params(report, once);
                add_params(&mut machine, report, once);
            }
            let kept = self.kept_for_claim(report.machine, self.user_of_job(job), &written)?;
            self.store_object(context, &machine, PutMode::Replace)?;
            self.note_kept(report.machine, kept);
            self.note_author(job, run, &written);
        }
        if let Some(name) = profile.filter(|_| has_params) {
            let (stored, mode) = match self.profile(name) {
                Some(stored) => (stored.clone(), PutMode::Replace),
                None => (Profile::named(name), PutMode::Create),
            };
            let mut profile = Object::Profile(stored);
            add_params(&mut profile, report, once);
            self.store_object(context, &profile, mode)?;
        }
        Ok(())
    }

    /// The params that a report sets in its machine.
    fn written_params<'a>(&self, report: &'a StepReport, once: &[String]) -> Vec<&'a String> {
        let machine = self.machine_with_uuid(report.machine);
        let is_set = |name: &String| {
            machine.is_some_and(|it| it.params.contains_key(name) || it.sealed.contains_key(name))
        };
        let names = report.params.keys().chain(report.sealed.keys());
        names
            .filter(|&name| !(once.contains(name) && is_set(name)))
            .collect()
    }
}

/// Sets the params of a report, but those of `once` only if the object does not have them.
fn add_params(object: &mut Object, report: &StepReport, once: &[String]) {
    let Some(ParamsMut { plain, sealed }) = object.params_mut() else {
        return;
    };
    let is_set = |name: &&String| plain.contains_key(*name) || sealed.contains_key(*name);
    let staying = Vec::from_iter(once.iter().filter(is_set));
    let new_sealed = without(&report.sealed, &staying);
    plain.retain(|name, _| !new_sealed.contains_key(name));
    plain.extend(without(&report.params, &staying));
    sealed.extend(new_sealed);
}

fn without<V: Clone>(values: &BTreeMap<String, V>, names: &[&String]) -> BTreeMap<String, V> {
    let mut values = values.clone();
    values.retain(|name, _| !names.contains(&name));
    values
}

/// Each output of a report twice: as that of its machine, and with its step as the newest of its name.
fn outputs_in(report: &StepReport, step: usize, author: Option<Uuid>) -> Vec<Output> {
    let both = report.outputs.iter().flat_map(|(name, value)| {
        [(report.machine, None), (Uuid::nil(), Some(step))].map(|(machine, step)| Output {
            job: report.job,
            machine,
            name: name.clone(),
            value: value.clone(),
            step,
            author: author.filter(|_| matches!(value, OutputValue::Sealed(_))),
        })
    });
    both.collect()
}

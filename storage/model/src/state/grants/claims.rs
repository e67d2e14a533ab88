//! What claims and releases take. They say by themselves what they erase, so their takings have no losses to accept.
//!
//! Each of their machines is in the plan, also one that loses no disk, because a review is about the machines too.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use uuid::Uuid;

use super::{DiskTaking, digest_of};
use crate::command::{ClaimOrder, Rejection};
use crate::state::JobPlan;
use crate::state::table::State;
use crate::{
    Actor, GrantedDisks, Job, Machine, MachinePool, PoolPhase, Pooled, Revision, Run, Sha256,
    StepWork,
};

impl State {
    /// Nothing if the claim would be refused.
    pub(super) fn claim_takings(&self, order: &ClaimOrder, by: &Actor) -> Vec<DiskTaking> {
        let Ok(chosen) = self.choose(order, by) else {
            return Vec::new();
        };
        // A repeated claim tries their handovers again.
        let prepared = self
            .held_by(&order.holder)
            .filter(|pooled| pooled.pool == order.pool && self.awaits_handover(pooled));
        let all = prepared.map(|pooled| pooled.machine).chain(chosen);
        let machines = all.filter_map(|uuid| self.machine_with_uuid(uuid));
        let of_machine = |machine: &Machine| {
            let (mut takings, install) = self.takings_of_claimed(order, by, machine);
            takings.extend(install);
            self.on_terms(machine, takings, &json!(machine.uuid), by)
        };
        machines.flat_map(of_machine).collect()
    }

    /// What the claim workflow takes of a machine, and what the install after it does.
    fn takings_of_claimed(
        &self,
        order: &ClaimOrder,
        by: &Actor,
        machine: &Machine,
    ) -> (Vec<DiskTaking>, Option<DiskTaking>) {
        let (mut prepared, mut are_disks_changed) = (Vec::new(), false);
        let is_new = self.claim_of(machine.uuid).is_none();
        if let Some(order_of_pool) = self.claim_job(order, by, machine).filter(|_| is_new) {
            let actor = MachinePool::actor(&order.pool);
            let JobPlan { job, runs, .. } = self.plan(&order_of_pool, &actor, self.time());
            for run in &runs {
                prepared.extend(self.takings_of_run(&job, run).into_values());
                are_disks_changed |= job
                    .steps_of(run)
                    .any(|(step, _)| self.changes_choice_of_disks(&job, step));
            }
        }
        let (bootenv, param) = self.inputs_of_claim(order, machine);
        let installer = bootenv.and_then(|name| self.installing_bootenv(name));
        let install = installer.map(|installer| match are_disks_changed {
            true => self.taking(machine, GrantedDisks::ChosenAtStep, None, by),
            false => self.install_taking_with(machine, installer, param, by),
        });
        (prepared, install)
    }

    /// The bootenv and the params that a machine would have with a claim.
    pub(in crate::state) fn inputs_of_claim<'a>(
        &'a self,
        order: &'a ClaimOrder,
        machine: &'a Machine,
    ) -> (Option<&'a str>, impl Fn(&str) -> Option<&'a Value> + Copy) {
        // More machines for a claim get what it has asked for at first.
        let (bootenv, params) = match self.claim(&order.holder, &order.pool) {
            Some(claim) => (&claim.bootenv, &claim.params),
            None => (&order.bootenv, &order.params),
        };
        let param = move |name: &str| {
            params
                .get(name)
                .or_else(|| self.plain_param_without_claim(Some(machine), name))
        };
        (bootenv.as_deref(), param)
    }

    /// The digest of the disks that the plan of a claim shows for the install of a free machine. None if it has no
    /// install, or leaves the disks to the claim workflow.
    pub(in crate::state) fn shown_install_disks(
        &self,
        order: &ClaimOrder,
        by: &Actor,
        machine: &Machine,
    ) -> Option<Sha256> {
        let (_, install) = self.takings_of_claimed(order, by, machine);
        let disks = install?.disks;
        (disks != GrantedDisks::ChosenAtStep).then(|| digest_of(&json!(disks)))
    }

    /// Refuses the install of a claimed machine if it would not take the [shown disks](Self::shown_install_disks).
    pub(in crate::state) fn check_shown_install_disks(
        &self,
        machine: Uuid,
        shown: Option<Sha256>,
    ) -> Result<(), Rejection> {
        let is_other = |shown: Sha256| {
            let (claim, machine) = (self.claim_of(machine)?, self.machine_with_uuid(machine)?);
            let taking = self.install_taking(machine, claim.bootenv.as_ref()?, &claim.user)?;
            Some(digest_of(&json!(taking.disks)) != shown)
        };
        match shown.and_then(is_other) {
            Some(true) => Err(Rejection::PlanChanged),
            Some(false) | None => Ok(()),
        }
    }

    /// Nothing if the release would be refused.
    pub(super) fn release_takings(
        &self,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
        by: &Actor,
    ) -> Vec<DiskTaking> {
        let released = self.machines_to_release(machines, holder, claim, by);
        // The tasks of a workflow are long, and the same for all machines of a pool.
        let (mut workflows, mut all) = (BTreeMap::new(), Vec::<DiskTaking>::new());
        for pooled in &released.unwrap_or_default() {
            let Some(machine) = self.machine_with_uuid(pooled.machine) else {
                continue;
            };
            let workflow = *workflows
                .entry(pooled.pool.clone())
                .or_insert_with(|| self.digest_of_release_workflow(&pooled.pool));
            let (takings, cleared) = self.takings_of_released(pooled, machine);
            let claim = self.claim_of(machine.uuid).map(|claim| claim.id);
            let purposes = self.purpose_digests(machine);
            let terms = json!([pooled, claim, purposes, workflow, cleared]);
            all.extend(self.on_terms(machine, takings, &terms, by));
        }
        // The holder loses the OS, whatever the workflow erases.
        for taking in &mut all {
            taking.takes_os = true;
        }
        all
    }

    fn digest_of_release_workflow(&self, pool: &str) -> Option<Sha256> {
        let pool = self.get::<MachinePool>(pool)?;
        let job = self.release_steps(pool);
        let workflow = json!([job.name, job.steps, job.blocks, job.tasks]);
        Some(digest_of(&json!([workflow, pool.allow_unerased_disks])))
    }

    /// What the job of a release takes of a machine, and the steps that leave the data readable.
    fn takings_of_released(
        &self,
        pooled: &Pooled,
        machine: &Machine,
    ) -> (Vec<DiskTaking>, Vec<usize>) {
        let begun = pooled.job.filter(|_| pooled.phase == PoolPhase::Releasing);
        if let Some(((job, _), run)) =
            begun.and_then(|id| self.job(id).zip(self.run_of(id, machine.uuid)))
        {
            return self.takings_without_claim(job, run, machine);
        }
        let machine = &self.without_claim(machine, pooled);
        let order = self.release_order(self.release_workflow(&pooled.pool), machine);
        let actor = MachinePool::actor(&pooled.pool);
        let member = (machine, self.hardware(machine.uuid));
        let plan = self.plan_for(&order, (&actor, self.time()), |_| vec![member]);
        let run = plan.runs.first();
        run.map(|run| self.takings_without_claim(&plan.job, run, machine))
            .unwrap_or_default()
    }

    /// The claim ends before the job begins, so its params choose no disk of an install in it.
    fn takings_without_claim(
        &self,
        job: &Job,
        run: &Run,
        machine: &Machine,
    ) -> (Vec<DiskTaking>, Vec<usize>) {
        let param = |name: &str| self.plain_param_without_claim(Some(machine), name);
        let mut takings = self.takings_of_run(job, run);
        for (step, taking) in &mut takings {
            if let Some(StepWork::Install(bootenv)) = job.work(*step)
                && let Some(installer) = self.bootenv(bootenv)
                && taking.disks != GrantedDisks::ChosenAtStep
            {
                *taking = self.install_taking_with(machine, installer, param, &job.ordered_by);
            }
        }
        let steps = takings.keys().copied();
        let cleared = Vec::from_iter(steps.filter(|step| self.only_clears(job, run, *step)));
        (takings.into_values().collect(), cleared)
    }

    /// Nobody has to accept the losses, but a review still holds only while they stay the same.
    fn on_terms(
        &self,
        machine: &Machine,
        mut takings: Vec<DiskTaking>,
        terms: &Value,
        by: &Actor,
    ) -> Vec<DiskTaking> {
        if takings.is_empty() {
            takings.push(DiskTaking {
                takes_os: false,
                ..self.taking(machine, GrantedDisks::Serials(BTreeSet::new()), None, by)
            });
        }
        for taking in &mut takings {
            let losses = std::mem::take(&mut taking.losses);
            taking.terms = Some(digest_of(&json!([terms, losses])));
        }
        takings
    }
}

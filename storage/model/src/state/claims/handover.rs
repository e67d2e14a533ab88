//! The claim workflow of a pool. Until it has succeeded on a machine, the holder can only read and release that, and the
//! machine has none of the claim's params.

use uuid::Uuid;

use super::release::in_one_line;
use crate::access::{ADMIN, Permissions};
use crate::command::{ClaimOrder, JobOrder, Rejection};
use crate::state::table::{Context, State};
use crate::{Actor, Feature, Handover, Machine, MachineClaim, MachinePool, Pooled, Run, RunPhase};

/// A claim gives up when the workflow cannot run on so many machines. Each try plans a job.
const UNFIT_MAX: usize = 100;

impl State {
    /// The job that a claim of this user orders for a machine, if its pool has a claim workflow.
    pub fn claim_job(
        &self,
        order: &ClaimOrder,
        user: &Actor,
        machine: &Machine,
    ) -> Option<JobOrder> {
        let params = [
            ("claim-pool", &order.pool),
            ("claim-user", &user.0),
            ("claim-holder", &order.holder),
        ];
        Some(JobOrder {
            name: self
                .get::<MachinePool>(&order.pool)?
                .claim_workflow
                .clone()?,
            machines: vec![machine.uuid],
            params: params
                .map(|(name, value)| (name.to_owned(), value.as_str().into()))
                .into(),
            power: self.can_be_restarted(machine),
            ..JobOrder::default()
        })
    }

    /// The first `count` of these machines that the pool can prepare and erase, so that one of them blocks no pool.
    pub(super) fn first_preparable(
        &self,
        order: &ClaimOrder,
        user: &Actor,
        machines: Vec<&Machine>,
        count: usize,
    ) -> Result<Vec<Uuid>, Rejection> {
        let (mut chosen, mut refusals) = (Vec::new(), Vec::new());
        for machine in machines {
            if chosen.len() == count || refusals.len() == UNFIT_MAX {
                break;
            }
            match self.why_unclaimable(order, user, machine) {
                Some(why) => refusals.push(why),
                None => chosen.push(machine.uuid),
            }
        }
        match refusals.into_iter().next() {
            Some(first) if chosen.len() < count => Err(first),
            _ => Ok(chosen),
        }
    }

    /// The refusal of a claim that lacks this machine.
    fn why_unclaimable(
        &self,
        order: &ClaimOrder,
        user: &Actor,
        machine: &Machine,
    ) -> Option<Rejection> {
        let too_few = |that: &str, why: String| {
            Rejection::NoMachines(format!(
                "pool `{}` has too few machines that {that}; tell an operator that {why}",
                order.pool
            ))
        };
        let for_disks = match self.supports(Feature::DiskGrants) {
            true => self.disks_against_claim(order, user, machine),
            false => self
                .spared_after_claim(order, machine)
                .map(|why| too_few("it can erase after this claim", why)),
        };
        if for_disks.is_some() {
            return for_disks;
        }
        let job = self.claim_job(order, user, machine)?;
        let why = self
            .plan(&job, &MachinePool::actor(&order.pool), self.time())
            .refusal()?;
        Some(too_few("its claim workflow can run on", in_one_line(&why)))
    }

    /// Orders the claim workflow for a machine that has just been claimed.
    pub(super) fn begin_handover(
        &mut self,
        context: Context<'_>,
        mut pooled: Pooled,
        job: &JobOrder,
        handover: Handover,
    ) -> Result<(), Rejection> {
        let (machine, id) = (pooled.machine, self.next_job());
        pooled.handover = Some(handover);
        pooled.job = Some(id);
        // The job is the site's, and the holder does not see its logs.
        pooled.first_job = id + 1;
        self.write_pooled(context, pooled.clone());
        let actor = &MachinePool::actor(&pooled.pool);
        self.order_job(Context { actor, ..context }, job)?;
        // A job whose steps are all skipped has ended already, and never moves.
        if let Some(run) = self.run_of(id, machine).cloned() {
            self.follow_handover(context, &run, pooled);
        }
        Ok(())
    }

    pub(super) fn follow_handover(&mut self, context: Context<'_>, run: &Run, pooled: Pooled) {
        let why = match run.phase {
            RunPhase::Done => match self.hand_over(context, &pooled) {
                Ok(()) => return,
                Err(why) => format!("{}; repeat the claim when that is fixed", in_one_line(&why)),
            },
            // The holder reads this, so it has nothing that the script has said.
            phase if phase.is_stuck() || !phase.is_open() => {
                format!(
                    "the claim workflow has not succeeded; ask an operator about job {}, or release the machine",
                    run.job
                )
            }
            _ => String::new(),
        };
        self.write_pooled(context, Pooled { why, ..pooled });
    }

    /// The run of a claim workflow that has succeeded, if the machine could not be handed over afterwards.
    pub(super) fn finished_preparation(&self, pooled: &Pooled) -> Option<Run> {
        let run = self.run_of(pooled.handover.and(pooled.job)?, pooled.machine)?;
        (run.phase == RunPhase::Done).then(|| Run::clone(run))
    }

    /// Whether there is such a run.
    pub(in crate::state) fn awaits_handover(&self, pooled: &Pooled) -> bool {
        self.finished_preparation(pooled).is_some()
    }

    /// Tries such machines again, when their claim is repeated.
    pub(super) fn retry_handovers(&mut self, context: Context<'_>, claim: &MachineClaim) {
        for pooled in self.rows_of_claim(claim) {
            if let Some(run) = self.finished_preparation(&pooled) {
                self.follow_handover(context, &run, pooled);
            }
        }
    }

    /// Refuses a handover for what has happened while the workflow ran.
    fn check_handover(&self, pooled: &Pooled, user: &str) -> Result<(), Rejection> {
        self.check_confirmed(pooled)?;
        let may_claim = user == ADMIN
            || Permissions::of_user(self, user)
                .is_some_and(|permissions| permissions.holds_or_manages(pooled));
        match self.maintenance(pooled.machine) {
            Some(_) => Err(Rejection::Conflict(
                "the machine is in maintenance".to_owned(),
            )),
            None if may_claim => Ok(()),
            None => Err(Rejection::Conflict(format!(
                "user `{user}` may no longer claim from this pool"
            ))),
        }
    }

    fn hand_over(&mut self, context: Context<'_>, pooled: &Pooled) -> Result<(), Rejection> {
        let machine = pooled.machine;
        let Some((claim, handover)) = self.claim_of(machine).cloned().zip(pooled.handover) else {
            return Ok(());
        };
        self.check_handover(pooled, &claim.user.0)?;
        let of_holder = Context {
            actor: &claim.user,
            ..context
        };
        // The params of the claim choose the disks of its grant, and they count only after the handover.
        if self.supports(Feature::DiskGrants) {
            self.put_pooled(Pooled {
                handover: None,
                ..pooled.clone()
            });
        }
        if let Err(why) = self.start_prepared(of_holder, machine, &claim, handover) {
            // It may have no install, if that is what was refused.
            let _ = self.cancel_install(context, machine);
            if self.supports(Feature::DiskGrants) {
                self.put_pooled(pooled.clone());
            }
            return Err(why);
        }
        let handed_over = Pooled {
            handover: None,
            job: None,
            why: String::new(),
            first_job: self.next_job(),
            left_in: self.left_in_row(machine),
            ..pooled.clone()
        };
        self.write_pooled(context, handed_over);
        Ok(())
    }

    fn start_prepared(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        claim: &MachineClaim,
        handover: Handover,
    ) -> Result<(), Rejection> {
        self.check_shown_install_disks(machine, handover.disks)
            .map_err(|_| {
                let why =
                    "its install would erase other disks than the plan of its claim has shown";
                Rejection::Conflict(why.to_owned())
            })?;
        self.start_claimed(context, machine, claim.bootenv.as_deref(), handover.power)
    }
}

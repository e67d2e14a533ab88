//! Installs the machines of a claim again, with new inputs. No release runs, so the other disks keep their data.

use crate::command::{RebuildOrder, Rejection};
use crate::rules::invalid;
use crate::state::PAUSED;
use crate::state::table::{Context, State};
use crate::{Feature, INSTALL_DISK, InstallPhase, Machine, MachineClaim};

impl State {
    pub(super) fn rebuild_claim(
        &mut self,
        context: Context<'_>,
        order: &RebuildOrder,
    ) -> Result<(), Rejection> {
        let claim = MachineClaim {
            inputs_changed: Some(context.revision),
            ..self.rebuilt(order)?
        };
        self.put_claim(claim.clone());
        let detail = format!("new inputs, with bootenv {}", order.bootenv);
        self.audit_claim(context, &claim, "rebuilt", &detail);
        for &machine in &order.machines {
            // A second rebuild corrects the first, as long as no installer has the old inputs.
            let is_pending = self
                .active_install(machine)
                .is_some_and(|install| install.phase == InstallPhase::Armed);
            if is_pending && self.open_run(machine).is_none() {
                self.cancel_install(context, machine)?;
            }
            self.start_claimed(context, machine, Some(&order.bootenv), order.power)?;
        }
        Ok(())
    }

    /// The claim as a rebuild would leave it.
    pub fn rebuilt(&self, order: &RebuildOrder) -> Result<MachineClaim, Rejection> {
        let RebuildOrder {
            holder, pool, id, ..
        } = order;
        let known = self.claim(holder, pool).filter(|claim| claim.id == *id);
        let known = known.ok_or_else(|| {
            Rejection::Conflict(format!(
                "claim {id} of `{holder}` was released or transferred"
            ))
        })?;
        if order.read.is_some() && known.inputs_changed > order.read {
            return Err(Rejection::Conflict(format!(
                "the claim of `{holder}` has just got other inputs; try again"
            )));
        }
        if self.is_paused() {
            return Err(Rejection::Conflict(PAUSED.to_owned()));
        }
        self.check_inputs(&order.params, &order.sealed)?;
        self.check_allowed_params(pool, &order.params, &order.sealed)?;
        self.check_same_disks(|name| order.params.get(name) != known.params.get(name))?;
        self.check_rebuildable(order)?;
        let claim = MachineClaim {
            bootenv: Some(order.bootenv.clone()),
            params: order.params.clone(),
            sealed: order.sealed.clone(),
            is_unfinished: false,
            ..known.clone()
        };
        self.check_claim_cost(&claim).map(|()| claim)
    }

    fn check_rebuildable(&self, order: &RebuildOrder) -> Result<(), Rejection> {
        let RebuildOrder { holder, pool, .. } = order;
        for &machine in &order.machines {
            let known = self.named_machine(machine)?;
            let name = &known.name;
            let is_its = self
                .claim_of(machine)
                .is_some_and(|claim| (&claim.holder, &claim.pool) == (holder, pool));
            let obstacle = match self.pooled(machine).filter(|_| is_its) {
                Some(pooled) => self.why_holder_waits(pooled),
                None => Some(format!(
                    "`{holder}` does not hold machine `{name}` from pool `{pool}`"
                )),
            };
            obstacle.map_or(Ok(()), |why| Err(Rejection::Conflict(why)))?;
            self.check_provides_os(&order.bootenv, name)?;
            if self.is_diskless(&order.bootenv) {
                self.check_release_after_diskless_os(known)?;
            }
        }
        Ok(())
    }

    /// No trial of an install asks this for a diskless OS, which can write to all disks.
    fn check_release_after_diskless_os(&self, machine: &Machine) -> Result<(), Rejection> {
        if !self.supports(Feature::DiskGrants) {
            return self.check_diskless_rebuild(machine);
        }
        let pool = self.pool_awaiting_erase(machine.uuid);
        let unerased = pool.and_then(|pool| self.unerased_by_release(pool, machine));
        unerased.map(Rejection::Unerasable).map_or(Ok(()), Err)
    }

    /// The params that choose the disks of an install.
    pub fn disk_params(&self) -> impl Iterator<Item = &str> {
        [INSTALL_DISK, "install-layout-hook"]
            .into_iter()
            .chain(self.layout_param())
    }

    /// Refuses a rebuild that changes one of [`State::disk_params`].
    pub fn check_same_disks(&self, is_changed: impl Fn(&str) -> bool) -> Result<(), Rejection> {
        match self.disk_params().find(|name| is_changed(name)) {
            Some(name) => Err(invalid(
                "params",
                &format!("a rebuild cannot change `{name}`, because that could erase a data disk"),
            )),
            None => Ok(()),
        }
    }
}

//! Ends claims whose time is up. An expiry erases machines, so it needs a warning on which the holder could act
//! (invariant 19). In any doubt about that, the holder is warned again and gets the whole warning period.

use crate::command::{ClaimOrder, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::rules::invalid;
use crate::state::table::{Context, State};
use crate::state::uses::MachineUse;
use crate::{Alert, AlertKind, ClaimExpiry, MachineClaim, NodeId, Revision, Timestamp};

/// A release that would come later than this after its announced time needs a new warning.
const LATE_SECS: u64 = 300;

/// For how much of the end of the warning period the leader must have led, so that an extension could get through.
const REACHABLE_SECS: u64 = 3600;

impl State {
    /// Whether the warning or the release of a claim is due.
    pub fn is_expiry_due(&self, claim: &MachineClaim, now: Timestamp) -> bool {
        match claim.expiry {
            None => false,
            Some(_) if self.is_paused() => false,
            Some(expiry) if expiry.is_warned => {
                now >= expiry.at && self.expiry_obstacle(claim).is_none()
            }
            Some(expiry) => now.plus_secs(expiry.warning_secs) >= expiry.at,
        }
    }

    /// Why a claim cannot expire now. Its machines may work together, so one of them holds up all.
    pub fn expiry_obstacle(&self, claim: &MachineClaim) -> Option<String> {
        let machines = self.machines_of_claim(&claim.holder, &claim.pool);
        machines.into_iter().find_map(|machine| {
            let name = &machine.name;
            if self.lock(machine.uuid).is_some() {
                return Some(format!("machine `{name}` is locked"));
            }
            if self.maintenance(machine.uuid).is_some() {
                return Some(format!("machine `{name}` is in maintenance"));
            }
            let mut uses = self.uses_of(machine);
            uses.retain(|used| !matches!(used, MachineUse::Claim { .. }));
            (!uses.is_empty()).then(|| format!("machine `{name}` is {}", MachineUse::list(&uses)))
        })
    }

    /// The lifetime that a new claim gets.
    pub(super) fn ttl_of_order(&self, order: &ClaimOrder) -> Result<Option<u64>, Rejection> {
        check_ttl(order.ttl_secs)?;
        match (order.ttl_secs, self.named_pool(&order.pool)?.ttl_secs()) {
            (Some(asked), Some(longest)) if asked > longest => {
                let problem = format!(
                    "pool `{}` allows at most {longest} seconds; ask for less, and extend the claim later",
                    order.pool
                );
                Err(invalid("ttl_secs", &problem))
            }
            (asked, longest) => Ok(asked.or(longest)),
        }
    }

    pub(super) fn extend_claim(
        &mut self,
        context: Context<'_>,
        (holder, pool): (&String, &String),
        id: Option<Revision>,
        ttl_secs: Option<u64>,
    ) -> Result<(), Rejection> {
        check_ttl(ttl_secs)?;
        let is_meant = |claim: &&MachineClaim| id.is_none_or(|id| id == claim.id);
        let Some(claim) = self.claim(holder, pool).filter(is_meant).cloned() else {
            return Err(Rejection::Conflict(format!(
                "`{holder}` has no such claim on pool `{pool}`; it may have ended, see `muster machines claims`"
            )));
        };
        // The claim may have got another user since a node checked the permissions.
        if let Some(permissions) = self.permissions_of_actor(context.actor)
            && !self
                .rows_of_claim(&claim)
                .iter()
                .all(|pooled| permissions.holds_or_manages(pooled))
        {
            return Err(Rejection::Conflict(format!(
                "holder `{holder}` is another user's"
            )));
        }
        let expiry = ttl_secs.map(|secs| ClaimExpiry::after(context.at, secs));
        let detail = match expiry {
            Some(expiry) => format!("expires at {}", expiry.at),
            None => "never expires".to_owned(),
        };
        self.audit_claim(context, &claim, "extended", &detail);
        self.write_expiry(context, claim, expiry);
        Ok(())
    }

    pub(super) fn expire_claim(
        &mut self,
        context: Context<'_>,
        (holder, pool): (&String, &String),
        node: NodeId,
        led_secs: u64,
    ) -> Result<(), Rejection> {
        let due = self
            .claim(holder, pool)
            .filter(|claim| self.is_expiry_due(claim, context.at));
        let Some((claim, expiry)) = due.and_then(|claim| Some((claim.clone(), claim.expiry?)))
        else {
            return Ok(());
        };
        let is_on_time = context.at.secs_since(expiry.at) <= LATE_SECS;
        let was_reachable = led_secs >= expiry.warning_secs.min(REACHABLE_SECS);
        if !(expiry.is_warned && is_on_time && was_reachable) {
            self.warn_of_expiry(context, claim, expiry, node);
            return Ok(());
        }
        self.audit_claim(context, &claim, "expired", &format!("due at {}", expiry.at));
        for pooled in self.rows_of_claim(&claim) {
            self.begin_release(context, pooled)?;
        }
        Ok(())
    }

    fn warn_of_expiry(
        &mut self,
        context: Context<'_>,
        claim: MachineClaim,
        expiry: ClaimExpiry,
        node: NodeId,
    ) {
        let Some(first) = self
            .machines_of_claim(&claim.holder, &claim.pool)
            .first()
            .map(|machine| machine.uuid)
        else {
            return;
        };
        let announced = ClaimExpiry {
            at: context.at.plus_secs(expiry.warning_secs),
            is_warned: true,
            ..expiry
        };
        let trouble = AlertKind::ClaimExpiring {
            machine: first,
            holder: claim.holder.clone(),
            pool: claim.pool.clone(),
            user: claim.user.0.clone(),
            at: announced.at,
        };
        self.changed(
            context,
            ChangeAction::Created,
            Subject::Alert(Alert { node, trouble }),
        );
        self.write_expiry(context, claim, Some(announced));
    }

    /// The machines show the expiry of their claim, so each gets an event.
    fn write_expiry(
        &mut self,
        context: Context<'_>,
        claim: MachineClaim,
        expiry: Option<ClaimExpiry>,
    ) {
        for pooled in self.rows_of_claim(&claim) {
            self.changed(
                context,
                ChangeAction::Updated,
                Subject::Pooled(Box::new(pooled)),
            );
        }
        self.put_claim(MachineClaim { expiry, ..claim });
    }

    /// Makes a new warning necessary, because a claim has got more machines or another user.
    pub(super) fn forget_warning(&mut self, holder: &str, pool: &str) {
        if let Some(claim) = self.claim(holder, pool)
            && let Some(expiry) = claim.expiry.filter(|expiry| expiry.is_warned)
        {
            let unwarned = MachineClaim {
                expiry: Some(ClaimExpiry {
                    is_warned: false,
                    ..expiry
                }),
                ..claim.clone()
            };
            self.put_claim(unwarned);
        }
    }

    /// Moves all expiries with the cluster's clock, so that each claim keeps the time that it has left.
    pub(in crate::state) fn shift_expiries(&mut self, shift: impl Fn(&mut Timestamp)) {
        let expiring = self.claims().filter(|claim| claim.expiry.is_some());
        for mut claim in Vec::from_iter(expiring.cloned()) {
            if let Some(expiry) = &mut claim.expiry {
                shift(&mut expiry.at);
            }
            self.put_claim(claim);
        }
    }
}

fn check_ttl(ttl_secs: Option<u64>) -> Result<(), Rejection> {
    match ttl_secs.and_then(ClaimExpiry::ttl_problem) {
        Some(problem) => Err(invalid("ttl_secs", problem)),
        None => Ok(()),
    }
}

//! What the verb `claim` allows: machines from a pool up to a number, and work on those that the user holds.

use std::collections::BTreeMap;

use super::permissions::{Permissions, Rules};
use super::{AccessTarget, Scope, TargetPart, Verb};
use crate::{Pooled, State};

/// The machines that a user holds, by their names.
pub(super) type Holdings = BTreeMap<String, Holding>;

/// See [`Pooled`].
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Holding {
    pool: String,
    pub first_job: u64,
    /// Why the user can only read it for now.
    pub obstacle: Option<String>,
}

/// The machines that a user holds, if these rules may depend on them.
pub(super) fn holdings(state: &State, user: &str, rules: &Rules) -> Holdings {
    if rules.is_fixed() || !rules.allow(Verb::Claim, &AccessTarget::any(Scope::POOLS)) {
        return Holdings::new();
    }
    let named = state.held_by_user(user).filter_map(|pooled| {
        let holding = Holding {
            pool: pooled.pool.clone(),
            first_job: pooled.first_job,
            obstacle: state.why_holder_waits(pooled),
        };
        let machine = state.machine_with_uuid(pooled.machine)?;
        Some((machine.name.clone(), holding))
    });
    named.collect()
}

impl Rules {
    /// Whether the verb may be done to a machine because the user holds it. No such verb leaves anything behind.
    pub(super) fn allow_holder(
        &self,
        held: &Holdings,
        verb: Verb,
        target: &AccessTarget<'_>,
    ) -> bool {
        if target.scope != Scope::MACHINES {
            return false;
        }
        let pool = match &target.key {
            TargetPart::All => return false,
            TargetPart::Any => AccessTarget::any(Scope::POOLS),
            TargetPart::One(name) => match held.get(&**name) {
                Some(holding) if holding.obstacle.is_some() && verb != Verb::Read => return false,
                Some(holding) => AccessTarget::named(Scope::POOLS, holding.pool.as_str()),
                None => return false,
            },
        };
        let is_for_holders = match verb {
            Verb::Read | Verb::Install | Verb::Power => true,
            Verb::Run | Verb::Console => self.allow(verb, &pool),
            Verb::Use
            | Verb::Write
            | Verb::Delete
            | Verb::Render
            | Verb::Secrets
            | Verb::Admin
            | Verb::Firmware
            | Verb::Raid
            | Verb::RotatePassword
            | Verb::ReadPassword
            | Verb::Claim => false,
        };
        is_for_holders && self.allow(Verb::Claim, &pool)
    }

    /// The highest limit of the rules that allow claims from a pool. `u32::MAX` stands for none.
    fn claim_limit(&self, pool: &AccessTarget<'_>) -> u32 {
        let allowing = self.iter().filter(|rule| rule.allows(Verb::Claim, pool));
        let limits = allowing.map(|rule| rule.limit.unwrap_or(u32::MAX));
        limits.max().unwrap_or(0)
    }
}

impl Permissions {
    /// How many machines of a pool the user may hold. None if there is no limit.
    pub fn claim_limit(&self, pool: &str) -> Option<u32> {
        let limit = self.limit_on(&AccessTarget::named(Scope::POOLS, pool));
        (limit < u32::MAX).then_some(limit)
    }

    pub(super) fn limit_on(&self, pool: &AccessTarget<'_>) -> u32 {
        let limits = self.sets().map(|rules| rules.claim_limit(pool));
        limits.min().unwrap_or(0)
    }

    /// Whether the user has claimed a machine and may still claim, or manages its pool.
    pub fn holds_or_manages(&self, pooled: &Pooled) -> bool {
        let pool = AccessTarget::named(Scope::POOLS, pooled.pool.as_str());
        let is_own = pooled.user.as_ref().is_some_and(|it| it.0 == self.user());
        is_own && self.may(Verb::Claim, &pool) || self.may(Verb::Write, &pool)
    }

    /// Whether a machine may be released.
    pub fn may_release(&self, state: &State, pooled: &Pooled) -> bool {
        match state.why_operator_releases(pooled) {
            Some(_) => self.may(
                Verb::Write,
                &AccessTarget::named(Scope::POOLS, pooled.pool.as_str()),
            ),
            None => self.holds_or_manages(pooled),
        }
    }
}

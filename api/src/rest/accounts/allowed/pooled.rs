//! What a user may do with machines in pools. That depends on several permissions and on who holds the machine, so each
//! action is checked as its command is.

use muster_site::visible;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::command::{ClaimCommand, RebuildOrder};
use muster_storage::model::{LOCAL, Machine, MachineClaim, MachinePool, Pooled};
use muster_storage::{Command, State};
use muster_types::access::AllowedOn;

use super::{AllowedKeys, item};

/// An action, and what lists the names of the machines for which it is allowed.
type Action = (&'static str, fn(&Asker<'_>) -> Vec<String>);

const ACTIONS: [Action; 6] = [
    ("offer", offerable),
    ("withdraw", withdrawable),
    ("release", releasable),
    ("extend", extendable),
    ("rebuild", rebuildable),
    ("transfer", transferable),
];

/// None for a user who neither manages a pool nor claims from one.
pub fn actions(permissions: &Permissions, state: &State) -> Option<AllowedOn> {
    let pools = AccessTarget::any(Scope::POOLS);
    if !permissions.may(Verb::Write, &pools) && !permissions.may(Verb::Claim, &pools) {
        return None;
    }
    let asker = Asker { permissions, state };
    let actions = ACTIONS.map(|(action, machines)| match permissions.is_administrator() {
        true => (action, AllowedKeys::Everything),
        false => {
            let mut names = machines(&asker);
            names.sort();
            (action, AllowedKeys::Only(names))
        }
    });
    Some(item("pooled".to_owned(), actions))
}

struct Asker<'a> {
    permissions: &'a Permissions,
    state: &'a State,
}

impl Asker<'_> {
    fn may(&self, command: ClaimCommand) -> bool {
        let command = Command::from(command);
        self.permissions.check(self.state, &command).is_ok()
    }

    /// None unless `GET /pooled` shows it too.
    fn name_of(&self, pooled: &Pooled) -> Option<String> {
        let machine = self.state.machine_with_uuid(pooled.machine)?;
        visible::pooled(self.permissions, self.state, pooled).then(|| machine.name.clone())
    }

    fn machines_in_pools(&self, command: impl Fn(&Pooled) -> ClaimCommand) -> Vec<String> {
        let mut names = Vec::new();
        for pooled in self.state.all_pooled() {
            if let Some(name) = self.name_of(pooled)
                && self.may(command(pooled))
            {
                names.push(name);
            }
        }
        names
    }

    fn machines_of_claims(&self, command: impl Fn(&MachineClaim) -> ClaimCommand) -> Vec<String> {
        let mut names = Vec::new();
        for claim in self.state.claims() {
            if self.may(command(claim)) {
                let held = self.state.held_by(&claim.holder);
                let held = held.filter(|pooled| pooled.pool == claim.pool);
                names.extend(held.filter_map(|pooled| self.name_of(pooled)));
            }
        }
        names
    }
}

/// The check refuses a machine that is hidden.
fn offerable(asker: &Asker<'_>) -> Vec<String> {
    let pools = asker.state.all::<MachinePool>();
    // The empty name stands for a pool that the offer would create.
    let managed = pools
        .map(|pool| pool.name.as_str())
        .chain([""])
        .find(|name| {
            let pool = AccessTarget::named(Scope::POOLS, *name);
            asker.permissions.may(Verb::Write, &pool)
        });
    let Some(pool) = managed else {
        return Vec::new();
    };
    let machines = asker.state.all::<Machine>().filter(|machine| {
        asker.may(ClaimCommand::Offer {
            pool: pool.to_owned(),
            machines: vec![machine.uuid],
        })
    });
    machines.map(|machine| machine.name.clone()).collect()
}

fn withdrawable(asker: &Asker<'_>) -> Vec<String> {
    asker.machines_in_pools(|pooled| ClaimCommand::Withdraw {
        machines: vec![pooled.machine],
    })
}

fn releasable(asker: &Asker<'_>) -> Vec<String> {
    asker.machines_in_pools(|pooled| ClaimCommand::Release {
        machines: vec![pooled.machine],
        holder: None,
        claim: None,
    })
}

/// Every pool allows so short a time.
fn extendable(asker: &Asker<'_>) -> Vec<String> {
    asker.machines_of_claims(|claim| ClaimCommand::Extend {
        holder: claim.holder.clone(),
        pool: claim.pool.clone(),
        ttl_secs: Some(1),
        id: None,
    })
}

/// A built-in bootenv needs no permission of its own.
fn rebuildable(asker: &Asker<'_>) -> Vec<String> {
    asker.machines_of_claims(|claim| {
        ClaimCommand::Rebuild(RebuildOrder {
            holder: claim.holder.clone(),
            pool: claim.pool.clone(),
            bootenv: LOCAL.to_owned(),
            ..RebuildOrder::default()
        })
    })
}

fn transferable(asker: &Asker<'_>) -> Vec<String> {
    asker.machines_of_claims(|claim| ClaimCommand::Transfer {
        holder: claim.holder.clone(),
        user: String::new(),
        ssh_keys: Vec::new(),
    })
}

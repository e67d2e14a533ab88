//! Bounds the memory that users, machines and strangers can make every node spend (invariant 12).
//!
//! Rows are counted by their [`cost()`], each in the budget of its table. So one full table takes no room from the others.
//! A full budget refuses only what grows.

use serde::Serialize;

use super::row::StateRow;
use super::table::State;
use crate::command::{Bind, Rejection};
use crate::event::Subject;
use crate::rules::invalid;
use crate::{Machine, Object, ObjectKind, Octets, User, cost};

const MIB: u64 = 1 << 20;

/// What a row costs beside its value: its key, and its places in a table and in indexes.
const ROW: u64 = 256;

/// The most that one object may cost. A zone with 10,000 records takes about a quarter of it.
pub const OBJECT_COST_MAX: u64 = 16 * MIB;

/// How much an object may still grow that was larger before there was a limit: enough for a label.
const GROWTH_MAX: u64 = 4 << 10;

/// Up to so many bytes, the texts that a client sends with a lease are usual, and are not counted. Each of the
/// three may fill a whole DHCP option.
const LEASE_TEXTS_USUAL: usize = 3 * 255;

/// A part of the state that has a bound of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Budget {
    /// All objects but those of [`Budget::Access`].
    Objects,
    /// Users, roles, providers, certificates and the settings. People need them to get in and make room.
    Access,
    /// The fields that applies have written.
    Applied,
    /// Bearer tokens and join tokens.
    Tokens,
    /// The names of params that were secure.
    FormerSecrets,
    /// The objects in events.
    Events,
    /// Jobs, with their machines and results.
    Jobs,
    /// The outputs of jobs that have not ended.
    Outputs,
    /// The last callback of each machine.
    Reports,
    /// The list of discovered machines.
    Discovered,
    /// The hardware of known machines.
    Hardware,
    /// What machines of this site once had.
    Marks,
    /// Leases whose clients have sent unusually long texts.
    LongLeases,
    /// Machines in pools, and claims with their params.
    Claims,
}

impl Budget {
    /// Every budget.
    pub const ALL: [Self; 14] = [
        Self::Objects,
        Self::Access,
        Self::Applied,
        Self::Tokens,
        Self::FormerSecrets,
        Self::Events,
        Self::Jobs,
        Self::Outputs,
        Self::Reports,
        Self::Discovered,
        Self::Hardware,
        Self::Marks,
        Self::LongLeases,
        Self::Claims,
    ];

    /// Its size in bytes. Each has room for 100,000 usual machines and 200 users.
    pub const fn size(self) -> u64 {
        MIB * match self {
            Self::Hardware => 1536,
            Self::Objects | Self::Applied => 1024,
            Self::Events | Self::Jobs | Self::Marks | Self::Claims => 256,
            Self::Tokens | Self::Outputs | Self::Discovered => 128,
            Self::Access | Self::Reports | Self::LongLeases => 64,
            Self::FormerSecrets => 16,
        }
    }

    /// Its word in messages and metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::Objects => "objects",
            Self::Access => "access",
            Self::Applied => "applied",
            Self::Tokens => "tokens",
            Self::FormerSecrets => "former_secrets",
            Self::Events => "events",
            Self::Jobs => "jobs",
            Self::Outputs => "outputs",
            Self::Reports => "reports",
            Self::Discovered => "discovered",
            Self::Hardware => "hardware",
            Self::Marks => "marks",
            Self::LongLeases => "long_leases",
            Self::Claims => "claims",
        }
    }

    /// What people can do when it is full.
    pub fn advice(self) -> &'static str {
        match self {
            Self::Objects => "delete objects, or move large params into artifacts",
            Self::Access => "delete users, roles or certificates that nobody needs",
            Self::Applied => "forget sets that nobody applies; see `muster sets list`",
            Self::Tokens => "revoke tokens that nobody needs",
            Self::FormerSecrets => "let params stay secure",
            Self::Events => "nothing is needed; the oldest events are deleted",
            Self::Jobs => "cancel or delete jobs; see `muster jobs list`",
            Self::Outputs => "end jobs that leave large outputs; see `muster jobs list --open`",
            Self::Reports => "let machines send shorter callbacks",
            Self::Discovered => "accept or forget some; see `muster machines discovered`",
            Self::Hardware => "delete machines that are gone",
            Self::Marks => "forget those that no real machine has; see `muster machines marks`",
            Self::LongLeases => "find the clients with long names in `muster leases list`",
            Self::Claims => "release machines whose claims have large params",
        }
    }

    fn of_kind(kind: ObjectKind) -> Self {
        match kind {
            ObjectKind::User
            | ObjectKind::Role
            | ObjectKind::Provider
            | ObjectKind::Certificate
            | ObjectKind::Settings => Self::Access,
            _ => Self::Objects,
        }
    }
}

/// How much of each budget is spent. It follows from the rows, as an index does.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Spent([u64; Budget::ALL.len()]);

impl Spent {
    pub fn charge(&mut self, row: Option<&StateRow>) {
        if let Some((budget, octets)) = row.and_then(price) {
            let spent = &mut self.0[budget as usize];
            *spent = spent.saturating_add(octets);
        }
    }

    pub fn refund(&mut self, row: Option<&StateRow>) {
        if let Some((budget, octets)) = row.and_then(price) {
            let spent = &mut self.0[budget as usize];
            *spent = spent.saturating_sub(octets);
        }
    }
}

/// What a row with this value costs.
pub(super) fn row_cost(value: &impl Serialize) -> u64 {
    ROW.saturating_add(cost(value))
}

/// The budget of a row, and what it takes of it.
fn price(row: &StateRow) -> Option<(Budget, u64)> {
    Some(match row {
        StateRow::Object(it) => (Budget::of_kind(it.object.kind()), row_cost(&it.object)),
        StateRow::Applied(it) => (Budget::Applied, row_cost(it)),
        StateRow::Token(it) => (Budget::Tokens, row_cost(it)),
        StateRow::JoinToken(it) => (Budget::Tokens, row_cost(it)),
        StateRow::FormerSecret(name, _) => (Budget::FormerSecrets, row_cost(name)),
        StateRow::Job(it) => (Budget::Jobs, row_cost(it)),
        StateRow::JobStatus(it) => (Budget::Jobs, row_cost(it)),
        StateRow::Run(it) => (Budget::Jobs, row_cost(it)),
        StateRow::Output(it) => (Budget::Outputs, row_cost(it)),
        StateRow::Report(it) => (Budget::Reports, row_cost(it)),
        StateRow::Discovered(it) => (Budget::Discovered, row_cost(it)),
        StateRow::Inventory(it) => (Budget::Hardware, row_cost(it)),
        StateRow::Health(health) => (Budget::Hardware, row_cost(health)),
        StateRow::Pooled(it) => (Budget::Claims, row_cost(it)),
        StateRow::Claim(it) => (Budget::Claims, row_cost(it)),
        StateRow::Unerased(unerased) => (Budget::Claims, row_cost(unerased)),
        StateRow::BlockedAddress(blocked) => {
            (Budget::of_kind(ObjectKind::Reservation), row_cost(blocked))
        }
        StateRow::TenantNetwork(source) => (Budget::Objects, row_cost(source)),
        StateRow::DeletedMachine(deleted) => (Budget::Objects, row_cost(deleted)),
        StateRow::PoolExit(exit) => (Budget::Claims, row_cost(exit)),
        StateRow::FormerMark(it) => (Budget::Marks, row_cost(it)),
        // Other events take about as much memory as they have stored bytes, and those have a limit.
        StateRow::Event(change) => match &change.subject {
            Subject::Object(object) => (Budget::Events, row_cost(object)),
            _ => return None,
        },
        StateRow::Lease(record) => {
            let lease = &record.object;
            let id = lease.client_id.as_deref();
            let octets = lease_cost(id, lease.hostname.as_deref(), lease.relay.as_deref());
            (Budget::LongLeases, octets)
        }
        // A machine or a node has at most one of each, of a small size.
        StateRow::Meta(_)
        | StateRow::Cluster(_)
        | StateRow::Member(_)
        | StateRow::Identifier(_)
        | StateRow::Install(_)
        | StateRow::Lock(_)
        | StateRow::Lifecycle(_)
        | StateRow::Timeline(_)
        | StateRow::Power(_)
        | StateRow::Agents(_) => return None,
        // Their tables have limits of their own.
        StateRow::Remembered(_)
        | StateRow::Tail(_)
        | StateRow::JournalFile(_)
        | StateRow::Delivery(_)
        | StateRow::ProviderKeys(_)
        | StateRow::Tally(_) => return None,
    })
}

/// This is asked for every lease, so it only adds three lengths. The key of the client and an index have copies of
/// the identifier.
fn lease_cost(id: Option<&Octets>, hostname: Option<&str>, relay: Option<&Octets>) -> u64 {
    let length = |octets: Option<&Octets>| octets.map_or(0, |it| it.0.len());
    let texts = length(id) + hostname.map_or(0, str::len) + length(relay);
    if texts <= LEASE_TEXTS_USUAL {
        return 0;
    }
    (texts + 2 * length(id)) as u64
}

/// Whether a change only gives a machine another bootenv, or disables a user. These must always work, and their few
/// bytes cannot add up.
fn is_vital(old: &Object, new: &Object) -> bool {
    match (old, new) {
        (Object::Machine(old), Object::Machine(new)) => {
            let switched = Machine {
                bootenv: new.bootenv.clone(),
                ..old.clone()
            };
            *new == switched
        }
        (Object::User(old), Object::User(new)) => {
            let disabled = User {
                disabled: true,
                ..old.clone()
            };
            *new == disabled
        }
        _ => false,
    }
}

impl State {
    /// How many bytes of a budget are spent.
    pub fn spent(&self, budget: Budget) -> u64 {
        self.spent.0[budget as usize]
    }

    /// Whether more than a budget is spent.
    pub(super) fn is_overspent(&self, budget: Budget) -> bool {
        self.spent(budget) > budget.size()
    }

    /// Refuses to replace rows of the cost `freed` with rows of the cost `needed`, if these are larger and do not fit.
    pub(super) fn check_room(
        &self,
        budget: Budget,
        freed: u64,
        needed: u64,
    ) -> Result<(), Rejection> {
        let growth = needed.saturating_sub(freed);
        let left = budget.size().saturating_sub(self.spent(budget));
        if growth <= left {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "the {} MiB of memory that nodes have for `{}` are used up; {}",
            budget.size() / MIB,
            budget.word(),
            budget.advice()
        )))
    }

    /// Refuses an object that costs too much, or for which there is no room.
    pub(super) fn check_object_cost(
        &self,
        old: Option<&Object>,
        new: &Object,
    ) -> Result<(), Rejection> {
        let freed = old.map_or(0, row_cost);
        let needed = row_cost(new);
        if needed > OBJECT_COST_MAX && needed > freed.saturating_add(GROWTH_MAX) {
            let fields = new.fields().into_iter();
            let largest = fields.max_by_key(|(_, value)| cost(value));
            let field = largest.map(|(name, _)| name).unwrap_or_default();
            return Err(invalid(&field, &too_costly(needed, OBJECT_COST_MAX)));
        }
        match self.check_room(Budget::of_kind(new.kind()), freed, needed) {
            Err(_) if old.is_some_and(|old| is_vital(old, new)) => Ok(()),
            room => room,
        }
    }

    /// Refuses a lease with long texts if there are too many of them. Usual clients never meet this limit.
    pub(super) fn check_lease_cost(&self, bind: &Bind) -> Result<(), Rejection> {
        let client = &bind.client;
        let needed = lease_cost(
            client.client_id.as_ref(),
            client.hostname.as_deref(),
            client.relay.as_ref(),
        );
        if needed == 0 {
            return Ok(());
        }
        let old = self.leases.get(&bind.address).cloned().map(StateRow::Lease);
        let freed = old.as_ref().and_then(price).map_or(0, |(_, octets)| octets);
        self.check_room(Budget::LongLeases, freed, needed)
    }
}

/// Says that a value costs more than it may, and what to do.
pub fn too_costly(octets: u64, limit: u64) -> String {
    format!(
        "this would take {} MiB of memory on every node, and the limit is {} MiB; each small map or list takes \
         hundreds of bytes, so give large data as one text, or upload it as an artifact (`muster artifacts upload`)",
        octets.div_ceil(MIB),
        limit / MIB
    )
}

//! Why an address is not free although its client no longer has it, and until when.

use muster_raft::VouchedByAll;
use muster_storage::State;
use muster_storage::model::{Lease, LeaseState, StoredRecord};
use muster_types::leases::KeptAddress;

/// None if the address belongs to somebody, or is free.
pub(super) fn of(
    state: &State,
    record: &StoredRecord<Lease>,
    vouched: &VouchedByAll,
) -> Option<KeptAddress> {
    let lease = &record.object;
    let why = match lease.state {
        _ if lease.free => return None,
        LeaseState::Bound => return None,
        LeaseState::Expired => {
            vec!["another server gave it to a client that also has a later lease".to_owned()]
        }
        LeaseState::Declined => vec!["another device was found to use the address".to_owned()],
        LeaseState::Released => returned(state, record, vouched),
    };
    let margin = u64::from(state.settings().lease_margin_secs);
    let until = lease.held_until.plus_secs(margin).into();
    Some(KeptAddress { until, why })
}

fn returned(state: &State, record: &StoredRecord<Lease>, vouched: &VouchedByAll) -> Vec<String> {
    let removed = state
        .no_reclaim_until()
        .map(|until| format!("until {until}: a removed node may still confirm this lease"));
    let keepers = vouched.keepers(record).map(|keeper| {
        let member = state.member(keeper.node);
        let name = member.map_or_else(|| keeper.node.to_string(), |it| it.name.clone());
        keeper.why.explain(&name)
    });
    let why: Vec<String> = removed.into_iter().chain(keepers).collect();
    match why.is_empty() {
        true => vec!["the address will be free in a moment".to_owned()],
        false => why,
    }
}

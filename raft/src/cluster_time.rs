//! How nodes agree on the cluster's time: at first, and when it is wrong. What one node knows of the
//! time is in [`crate::clock`], which also says how the cluster counts it.

use std::time::Duration;

use muster_storage::Timestamp;

use crate::clock::{BEHIND, agreed};
use crate::node::LocalNode;

/// How long a first leader waits to hear what the time is.
const HEARING: Duration = Duration::from_secs(2);

/// The wall clocks of a majority of the voters as they are now, if they agree.
pub fn agreed_now(node: &LocalNode) -> Option<u64> {
    let voters = node.view().all_voters();
    let told = voters.iter().filter_map(|id| {
        if *id == node.id.0 {
            return Some(node.memory.clock().wall());
        }
        let contact = node.peers.contact(*id).filter(|contact| contact.live())?;
        let age = u64::try_from(contact.at.elapsed().as_millis()).unwrap_or(u64::MAX);
        (contact.status.wall != 0).then(|| contact.status.wall.saturating_add(age))
    });
    agreed(voters.len(), told.collect())
}

/// The time for an entry that this node makes as leader.
pub async fn stamp(node: &LocalNode) -> Timestamp {
    let clock = node.memory.clock();
    let count = |time: u64| {
        node.memory.read(|state| {
            time.max(state.time().0)
                .saturating_add(state.time_set_back())
        })
    };
    let deadline = tokio::time::Instant::now() + HEARING;
    loop {
        if let Some(now) = clock.now() {
            #[cfg(feature = "test-support")]
            let now = crate::test_support::trusted_wall(node).unwrap_or(now);
            return Timestamp(now);
        }
        if let Some(wall) = agreed_now(node) {
            clock.learn(count(wall));
        } else if tokio::time::Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(20)).await;
        } else {
            tracing::warn!(
                "no majority of the nodes' clocks shows the same time. The cluster goes on from the time of its \
                 last entry, so leases end later than they should. Set the nodes' clocks"
            );
            clock.learn(count(0));
        }
    }
}

/// What the cluster's time is to be moved to, when it is behind.
pub fn behind(node: &LocalNode) -> Option<Timestamp> {
    let now = node.memory.read(|state| node.memory.time_of(state))?.0;
    let agreed = agreed_now(node)?;
    (agreed > now.saturating_add(BEHIND)).then_some(Timestamp(agreed))
}

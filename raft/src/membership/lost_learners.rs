//! Learners that never come back.
//!
//! A node that joined and was never heard of again has no vote, but is counted wherever all members
//! count: for the early reuse of released addresses, and for a new schema. The leader removes it by
//! itself once it has been silent for long enough. Voters are never removed without a request.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::Membership;
use crate::node::View;

/// A learner that one leader has not heard of for as long as this is removed.
pub const PATIENCE: Duration = Duration::from_secs(72 * 3600);

/// Since when this leader has not heard from which learners. A new leader starts counting again.
#[derive(Default)]
pub struct Silent(BTreeMap<u64, Instant>);

impl Silent {
    /// Notes which learners are silent now, and returns those that have been silent for too long.
    pub fn look(&mut self, now: Instant, silent: impl Iterator<Item = u64>) -> Vec<u64> {
        let mut since = BTreeMap::new();
        for node in silent {
            since.insert(node, self.0.get(&node).copied().unwrap_or(now));
        }
        self.0 = since;
        let lost = self.0.iter();
        lost.filter(|(_, since)| now.saturating_duration_since(**since) >= PATIENCE)
            .map(|(node, _)| *node)
            .collect()
    }
}

/// Removes learners that have been silent for too long, as leader.
pub async fn remove(membership: &Membership, view: &View, silent: &mut Silent) {
    let node = &membership.node;
    let voters = view.all_voters();
    let learners = view.nodes.keys().filter(|id| !voters.contains(id));
    let unheard = learners.filter(|id| **id != node.id.0 && !node.peers.is_live(**id));
    for learner in silent.look(Instant::now(), unheard.copied()) {
        match membership
            .propose_removal(learner, node.actor().into())
            .await
        {
            Ok(()) => tracing::warn!(
                node = learner,
                hours = PATIENCE.as_secs() / 3600,
                "removed a learner that was silent for this many hours; to add it again, move aside its data \
                 directory and join again"
            ),
            Err(error) => {
                tracing::debug!(node = learner, %error, "cannot remove a lost learner yet")
            }
        }
    }
}

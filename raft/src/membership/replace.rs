//! Replacing a dead node by a new one, by one request to the leader.
//!
//! The new node becomes a voter by itself. Only then is the dead one removed. So there are never
//! fewer copies of the data than before, and a majority never needs fewer nodes. Each step depends
//! only on the present situation, so a later leader can go on from there.

use std::time::Duration;

use muster_storage::event::{ChangeAction, Subject};
use muster_storage::{NodeId, State};
use tokio::time::Instant;

use super::Membership;
use super::voters::confirm;
use crate::ClusterError;
use crate::proposals::Author;

/// How long one request waits for the new node. This is less than the time for which the caller waits
/// for the leader.
const WAIT: Duration = Duration::from_secs(8);
const LOOK: Duration = Duration::from_millis(50);

/// What the leader sees of a node.
#[derive(Clone, Debug)]
pub struct Seen {
    /// As people call it.
    pub name: String,
    /// Its node id.
    pub id: u64,
    /// Whether the state has it.
    pub member: bool,
    /// Whether Raft's membership has it.
    pub present: bool,
    /// Whether it is a voter.
    pub votes: bool,
    /// Whether it answers.
    pub health: Health,
}

/// Whether the leader hears from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// The leader hears from it.
    Live,
    /// The leader has heard of it, but does not any more.
    Silent,
    /// The leader has not heard of it since it was started itself.
    Unheard,
}

/// What is to be done next.
#[derive(Debug, PartialEq, Eq)]
pub enum ReplacementStep {
    /// Stop, for this reason.
    Refuse(String),
    /// Until the new node votes, or the dead one is out of Raft's membership.
    Wait,
    /// Remove the dead node.
    Remove,
    /// The new node votes, and the dead one is gone.
    Done,
}

/// The one next step towards `new` in the place of `dead`.
pub fn next_step(dead: &Seen, new: &Seen) -> ReplacementStep {
    let (was, is) = (&dead.name, &new.name);
    if dead.id == new.id {
        return ReplacementStep::Refuse("a node cannot replace itself".into());
    }
    if !new.member {
        return ReplacementStep::Refuse(not_joined(is).to_string());
    }
    if dead.member && dead.health == Health::Live {
        return ReplacementStep::Refuse(format!(
            "node `{was}` is live, so it cannot be replaced; to remove it, run `muster cluster drain {was}`, \
             then `muster cluster remove {was}`"
        ));
    }
    if new.health == Health::Silent {
        return ReplacementStep::Refuse(format!(
            "node `{is}` is not live; start it, check `muster cluster status`, and run this command again"
        ));
    }
    // Numbers grow.
    if new.id < dead.id {
        return ReplacementStep::Refuse(format!(
            "node `{is}` was in the cluster before `{was}`, so it cannot take its place; join a new node, or \
             remove `{was}` with `muster cluster remove {was}`"
        ));
    }
    match dead {
        _ if !new.votes || new.health == Health::Unheard => ReplacementStep::Wait,
        Seen { member: true, .. } => ReplacementStep::Remove,
        Seen { present: true, .. } => ReplacementStep::Wait,
        _ => ReplacementStep::Done,
    }
}

/// The node that is to replace another one has not joined.
pub fn not_joined(node: &str) -> ClusterError {
    ClusterError::Refused(format!(
        "node `{node}` has not joined yet: create a token with `muster cluster join-token`, start the new node \
         with `muster serve --join HOST:8093 --join-token-file FILE`, and run this command again"
    ))
}

/// A node that was a member, by name or number, as far back as the history is kept.
pub fn removed(state: &State, node: &str) -> Option<NodeId> {
    let number = node.parse().ok().map(NodeId);
    let changes = state.events_after(state.history_start()).ok()?;
    let gone = changes.filter_map(|change| match (&change.action, &change.subject) {
        (ChangeAction::Deleted, Subject::Member(member)) => Some(member),
        _ => None,
    });
    gone.filter(|member| member.name == node || Some(member.id) == number)
        .map(|member| member.id)
        .last()
}

impl Membership {
    fn look_at(&self, id: u64) -> Seen {
        let node = &self.node;
        let name = node
            .memory
            .read(|state| state.member(NodeId(id)).map(|member| member.name.clone()));
        let view = node.view();
        Seen {
            id,
            member: name.is_some(),
            name: name.unwrap_or_else(|| id.to_string()),
            present: view.nodes.contains_key(&id),
            // A change that is under way may yet need the old majority.
            votes: view.is_voter(id) && !view.voters_change(),
            health: match node.peers.contact(id) {
                _ if id == node.id.0 => Health::Live,
                Some(contact) if contact.live() => Health::Live,
                Some(_) => Health::Silent,
                None => Health::Unheard,
            },
        }
    }

    /// Replaces a node, as leader.
    pub(super) async fn replace(
        &self,
        dead: u64,
        new: u64,
        author: Author,
    ) -> Result<(), ClusterError> {
        if !confirm(&self.node).await {
            return Err(ClusterError::NoLeader);
        }
        let deadline = Instant::now() + WAIT;
        loop {
            if !self.node.view().leading {
                return Err(ClusterError::NoLeader);
            }
            match next_step(&self.look_at(dead), &self.look_at(new)) {
                ReplacementStep::Refuse(why) => return Err(ClusterError::Refused(why)),
                ReplacementStep::Done => return Ok(()),
                ReplacementStep::Remove => {
                    self.check_nothing_is_lost(dead).await?;
                    tracing::info!(node = new, replaced = dead, "replacing a node");
                    self.remove(dead, author.clone()).await?;
                }
                ReplacementStep::Wait if Instant::now() >= deadline => {
                    return Err(self.not_yet(dead, new));
                }
                ReplacementStep::Wait => tokio::time::sleep(LOOK).await,
            }
        }
    }

    async fn check_nothing_is_lost(&self, dead: u64) -> Result<(), ClusterError> {
        let Some(files) = self.artifacts.last_copies(NodeId(dead)).await.summary() else {
            return Ok(());
        };
        let name = self.look_at(dead).name;
        Err(ClusterError::Refused(format!(
            "no live node has {files}. Start node `{name}` so that the others can copy its files, or give them up with \
             `muster cluster remove {name}`"
        )))
    }

    /// Why the new node has not replaced the dead one in time.
    fn not_yet(&self, dead: u64, new: u64) -> ClusterError {
        let (dead, new) = (self.look_at(dead), self.look_at(new));
        let (was, is) = (&dead.name, &new.name);
        if new.votes && new.health == Health::Live {
            return ClusterError::NotYet(format!(
                "node `{is}` is a voter now, and node `{was}` is being removed; run this command again"
            ));
        }
        if new.health == Health::Unheard {
            return ClusterError::NotYet(format!(
                "node `{is}` has not been heard from yet, and nothing was removed. Check that it runs, and run this \
                 command again"
            ));
        }
        let view = self.node.view();
        let matched = view.matched.get(&new.id).copied().unwrap_or(0);
        ClusterError::NotYet(format!(
            "node `{is}` is not a voter yet: it is {} log entries behind. Nothing was removed. Run this command \
             again, with a longer --timeout to wait",
            view.last_log.saturating_sub(matched)
        ))
    }
}

//! Commits the turns, the notes and the end of the work on one BMC.

use std::time::Duration;

use muster_bmc::order::{Fence, NoTurn, Notes};
use muster_raft::Cluster;
use muster_storage::Revision;
use muster_storage::command::{Claimant, PowerCommand};
use muster_storage::model::{BmcIdentity, ChangeNote, PowerStep, Turn};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

/// How often a report is proposed.
const REPORT_TRIES: u32 = 10;

/// The pause before a report is proposed again, or work without a turn begins again.
pub const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The time between two looks whether some work is still wanted.
pub const SUPERSEDED: Duration = Duration::from_secs(2);

/// Takes the turns of a power action.
pub struct Quorum<'a> {
    cluster: &'a Cluster,
    pub by: Claimant,
}

/// Takes the turns of a clean-up.
pub struct CleanupQuorum<'a>(pub Quorum<'a>);

impl Fence for Quorum<'_> {
    async fn take(&mut self, step: PowerStep, identity: &BmcIdentity) -> Result<(), NoTurn> {
        self.by.turn = Some(
            self.commit(PowerCommand::Take {
                by: self.by,
                step,
                identity: identity.clone(),
            })
            .await?,
        );
        Ok(())
    }
}

impl Fence for CleanupQuorum<'_> {
    async fn take(&mut self, step: PowerStep, _: &BmcIdentity) -> Result<(), NoTurn> {
        let take = PowerCommand::TakeForCleanup {
            by: self.0.by,
            step,
        };
        self.0.by.turn = Some(self.0.commit(take).await?);
        Ok(())
    }
}

impl Notes for Quorum<'_> {
    async fn note(&mut self, note: ChangeNote) -> Result<(), NoTurn> {
        self.commit(PowerCommand::Note { by: self.by, note })
            .await
            .map(drop)
    }
}

impl<'a> Quorum<'a> {
    pub fn new(cluster: &'a Cluster, machine: Uuid, order: Revision) -> Self {
        let by = Claimant {
            machine,
            order,
            node: cluster.node_id(),
            turn: None,
        };
        Self { cluster, by }
    }

    async fn commit(&self, command: PowerCommand) -> Result<Revision, NoTurn> {
        let proposed = self
            .cluster
            .propose(self.cluster.own_proposal(command.into()));
        let Ok(Ok(outcome)) = timeout(Duration::from_secs(Turn::SEND_SECS), proposed).await else {
            return Err(NoTurn::NotNow);
        };
        outcome.result?;
        Ok(outcome.revision)
    }

    /// Proposes the end of the work, and returns whether the state has accepted it.
    pub async fn report(&self, report: PowerCommand) -> bool {
        for _ in 0..REPORT_TRIES {
            if let Ok(outcome) = self
                .cluster
                .propose(self.cluster.own_proposal(report.clone().into()))
                .await
            {
                self.cluster.applied(outcome.revision).await;
                return outcome.result.is_ok();
            }
            sleep(RETRY_PAUSE).await;
        }
        false
    }
}

//! Undoes what a failed or cancelled power action has left behind.

use muster_bmc::BmcSession;
use muster_bmc::order::OrderEnding;
use muster_raft::Cluster;
use muster_storage::command::PowerCommand;
use muster_storage::model::{Cleanup, Machine, Power, PowerPhase};
use muster_storage::{State, Timestamp};
use tokio::time::sleep;
use uuid::Uuid;

use super::fence::{CleanupQuorum, Quorum, RETRY_PAUSE, SUPERSEDED};
use crate::drivers;
use crate::login::{self, NoLogin};
use crate::readings::{self, Findings};

pub struct DueCleanup {
    pub machine: Machine,
    power: Power,
    cleanup: Cleanup,
}

/// The clean-ups to begin now.
pub fn due(
    state: &State,
    now: Timestamp,
    is_begun: impl Fn(Uuid) -> bool,
    most: usize,
) -> Vec<DueCleanup> {
    let free = state.due_cleanups().filter(|(power, _)| {
        !is_begun(power.machine) && power.turn.is_none_or(|turn| !turn.is_kept(now))
    });
    let found = free.filter_map(|(power, cleanup)| {
        Some(DueCleanup {
            machine: state.machine_with_uuid(power.machine)?.clone(),
            power: power.clone(),
            cleanup: cleanup.clone(),
        })
    });
    found.take(most).collect()
}

impl DueCleanup {
    pub async fn run(self, cluster: Cluster) {
        let mut fence = CleanupQuorum(Quorum::new(&cluster, self.machine.uuid, self.cleanup.order));
        let Some(ending) = self.carry_out(&cluster, &mut fence).await else {
            // It is begun again when this task has ended.
            return sleep(RETRY_PAUSE).await;
        };
        tracing::info!(machine = self.machine.name, outcome = %ending.phase, why = ending.why, "the clean-up after a power action has ended");
        if ending.status.is_some() || ending.problem.is_some() {
            self.store(&cluster, Findings::of_ending(&cluster, &ending, None))
                .await;
        }
        let failure = (ending.phase != PowerPhase::Done).then_some(ending.why);
        fence
            .0
            .report(PowerCommand::EndCleanup {
                by: fence.0.by,
                failure,
            })
            .await;
    }

    async fn carry_out(
        &self,
        cluster: &Cluster,
        fence: &mut CleanupQuorum<'_>,
    ) -> Option<OrderEnding> {
        let obstacle = cluster.read(|state| readings::hardware::obstacle(state, &self.machine));
        if obstacle.is_none() && self.machine.driver().is_some() {
            return tokio::select! {
                ending = Box::pin(drivers::clean_up(cluster, &self.machine, fence, (&self.power, &self.cleanup))) => ending,
                () = self.superseded(cluster) => None,
            };
        }
        let target = match obstacle {
            Some(problem) => Err(NoLogin::Problem(problem)),
            None => login::for_action(cluster, &self.machine).await,
        };
        let target = match target {
            Ok(target) => target,
            Err(NoLogin::NotYet(_)) => return None,
            Err(NoLogin::Problem(problem)) => {
                return Some(OrderEnding::unstarted(&self.power, problem.detail));
            }
        };
        let source = super::source::find(cluster, target.host(), self.machine.uuid, None).await?;
        let mut session = BmcSession::new(target);
        let ending = tokio::select! {
            ending = Box::pin(session.clean_up(fence, &self.power, &self.cleanup, &source)) => ending,
            () = self.superseded(cluster) => None,
        };
        self.store(cluster, Findings::of_logins(cluster, &session))
            .await;
        session.close().await;
        ending
    }

    async fn store(&self, cluster: &Cluster, findings: Findings) {
        readings::store(cluster, vec![findings.reading(cluster, &self.machine)]).await;
    }

    /// Ends when a new power action has changed what is left to do.
    async fn superseded(&self, cluster: &Cluster) {
        while cluster.read(|state| {
            state.power(self.machine.uuid).and_then(Power::due_cleanup) == Some(&self.cleanup)
        }) {
            sleep(SUPERSEDED).await;
        }
    }
}

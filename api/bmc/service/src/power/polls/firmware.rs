//! Reads the firmware versions of each machine daily, and after its power actions, at which updates take effect.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::{BmcCause, BmcProblem, HealthReading, Machine, Revision};
use tokio::task::JoinSet;
use tokio::time::Instant;
use uuid::Uuid;

use crate::power::worker_limit::WorkerLimit;
use crate::readings::BmcReader;
use crate::readings::hardware::store_health;

const EVERY: Duration = Duration::from_secs(24 * 3600);
const AFTER_FAILURE: Duration = Duration::from_secs(3600);

/// How long one machine may take. Each component is a request.
const WAIT: Duration = Duration::from_secs(300);

/// The most machines at a time. The others start after a later poll.
const AT_ONCE: usize = 32;

/// For how long readings are gathered into one write.
const GATHER: Duration = Duration::from_secs(15);

struct LastRead {
    valid_until: Instant,
    /// The latest power action at that time.
    order: Option<Revision>,
}

#[derive(Default)]
pub struct FirmwarePolls {
    running: JoinSet<(HealthReading, Option<BmcProblem>)>,
    last: HashMap<Uuid, LastRead>,
    unstored: HashMap<Uuid, HealthReading>,
    stored_at: Option<Instant>,
}

impl FirmwarePolls {
    /// Makes a machine due, because its BMC is new.
    pub fn forget(&mut self, machine: Uuid) {
        self.last.remove(&machine);
    }

    /// Call this when the BMC has just answered a poll.
    pub fn start_if_due(
        &mut self,
        cluster: &Cluster,
        reader: &Arc<BmcReader>,
        limit: &WorkerLimit,
        machine: Uuid,
    ) {
        let Some((machine, order)) = cluster.read(|state| self.due(state, machine)) else {
            return;
        };
        let valid_until = Instant::now() + EVERY;
        self.last
            .insert(machine.uuid, LastRead { valid_until, order });
        let (cluster, reader) = (cluster.clone(), Arc::clone(reader));
        self.running.spawn(
            limit
                .clone()
                .run(async move { reader.read_firmware(&cluster, &machine, WAIT).await }),
        );
    }

    fn due(&self, state: &State, machine: Uuid) -> Option<(Machine, Option<Revision>)> {
        let power = state.power(machine)?;
        let order = power.order.as_ref().map(|order| order.order);
        let is_current = self
            .last
            .get(&machine)
            .is_some_and(|last| last.order == order);
        if is_current || self.running.len() >= AT_ONCE || power.open_order().is_some() {
            return None;
        }
        let machine = state.machine_with_uuid(machine)?;
        machine.has_real_bmc().then(|| (machine.clone(), order))
    }

    /// Collects the finished readings, and writes them from time to time. A failed write is repeated.
    pub async fn store(&mut self, cluster: &Cluster) {
        let now = Instant::now();
        while let Some(Ok((reading, failure))) = self.running.try_join_next() {
            if let Some(failure) = failure
                && let Some(last) = self.last.get_mut(&reading.machine)
            {
                tracing::debug!(machine = %reading.machine, error = %failure, "cannot read all firmware versions");
                // A missing licence or a broken component would be the same in an hour.
                if reading.firmware.is_none() || failure.cause == BmcCause::Unreachable {
                    last.valid_until = now + AFTER_FAILURE;
                }
            }
            self.unstored.insert(reading.machine, reading);
        }
        if self.stored_at.is_some_and(|at| at.elapsed() < GATHER) {
            return;
        }
        self.stored_at = Some(now);
        self.last.retain(|_, last| last.valid_until > now);
        let readings = self.unstored.values().cloned().collect();
        store_health(cluster, readings).await;
        cluster.read(|state| {
            self.unstored
                .retain(|_, reading| state.changes_health(reading))
        });
    }
}

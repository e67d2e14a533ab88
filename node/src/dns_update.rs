//! Publishes the names of zones to the site's own DNS server (RFC 2136), while this node leads.
//!
//! Nothing about this is stored in the cluster, and nothing waits for it. `wanted` follows the state, `markers` say in
//! DNS itself which records are Muster's, and `reconciler` sends the difference. ADR 47 has the reasons.

mod connection;
mod handover;
mod markers;
mod names;
mod one_name;
mod plan;
mod queue;
mod reader;
mod reconciler;
mod server_zone;
pub mod status;
mod survey;
mod transfer;
mod tsig;
pub mod wanted;
mod worker;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::Zone;
use muster_types::zones::NameHandover;
use parking_lot::Mutex;
use tokio::task::{AbortHandle, JoinSet};

use status::{SharedStatus, ZoneStatus};

/// Time between two looks at the leadership and the settings of the zones.
const TICK: Duration = Duration::from_secs(1);

/// The service that publishes all zones.
#[derive(Clone)]
pub struct Publisher {
    cluster: Cluster,
    /// By the name of the zone.
    workers: Arc<Mutex<BTreeMap<String, ZoneTask>>>,
    /// A survey has all names of its zone in memory, so one runs at a time.
    survey_turn: Arc<tokio::sync::Mutex<()>>,
}

/// The task of one zone.
struct ZoneTask {
    /// What it was started with.
    settings: Zone,
    task: AbortHandle,
    status: SharedStatus,
}

impl Publisher {
    /// Creates the service without starting it.
    pub fn new(cluster: Cluster) -> Self {
        Self {
            cluster,
            workers: Arc::default(),
            survey_turn: Arc::default(),
        }
    }

    /// How far each zone is published. Only the leader has any.
    pub fn status(&self) -> Vec<ZoneStatus> {
        let workers = self.workers.lock();
        let all = workers.values();
        all.map(|worker| worker.status.current()).collect()
    }

    /// Compares a zone with its server. Any node can, also while the zone is paused.
    pub async fn survey(&self, zone: &Zone) -> Result<NameHandover, String> {
        let _turn = self.survey_turn.lock().await;
        survey::of(&self.cluster, zone).await
    }

    /// Keeps one task running for each zone that publishes. They end when this future is dropped.
    pub async fn run(self) {
        let mut tasks = JoinSet::new();
        loop {
            tokio::time::sleep(TICK).await;
            while tasks.try_join_next().is_some() {}
            let zones = match self.cluster.acts_for_site() {
                true => self.cluster.read(publishing_zones),
                false => Vec::new(),
            };
            self.adjust(zones, &mut tasks);
        }
    }

    fn adjust(&self, zones: Vec<Zone>, tasks: &mut JoinSet<()>) {
        let mut workers = self.workers.lock();
        workers.retain(|_, worker| {
            let goes_on = zones.contains(&worker.settings) && !worker.task.is_finished();
            if !goes_on {
                worker.task.abort();
            }
            goes_on
        });
        for settings in zones {
            workers.entry(settings.name.clone()).or_insert_with(|| {
                let status = SharedStatus::new(&settings.name);
                let work = worker::run(self.cluster.clone(), settings.clone(), status.clone());
                ZoneTask {
                    task: tasks.spawn(work),
                    settings,
                    status,
                }
            });
        }
    }
}

/// The zones that publish, with only those fields whose change needs a new task.
///
/// A restored cluster waits until it is resumed: it may be a test, and would remove the names of the real one.
fn publishing_zones(state: &State) -> Vec<Zone> {
    let zones = state.all::<Zone>();
    zones
        .filter(|zone| zone.publishes() && !state.is_paused())
        .map(|zone| Zone {
            name: zone.name.clone(),
            ttl_secs: zone.ttl_secs,
            adopt_names: zone.adopt_names,
            update_servers: zone.update_servers.clone(),
            tsig_key: zone.tsig_key.clone(),
            tsig_algorithm: zone.tsig_algorithm,
            tsig_secret_sealed: zone.tsig_secret_sealed.clone(),
            ..Zone::default()
        })
        .collect()
}

//! What happens to consoles without a request: recording installs, closing, forgetting, and copying from the leader.

use std::collections::HashSet;
use std::time::Duration;

use muster_storage::State;
use muster_storage::model::{InstallPhase, NodeId};
use tokio::time::{Instant, sleep};

use super::connection::CONNECTED;
use super::recordings::{COPIES_MAX, ConsoleId, RECORDINGS_MAX, RecordingCopy};
use super::{ConsoleRequest, Consoles, ask_leader, ask_node};

const TICK: Duration = Duration::from_secs(1);

/// How long a connection outlasts its last reader, or its install. An installer prints its error after it has reported.
const LINGER: Duration = Duration::from_secs(20);

/// For so long, a new leader opens the consoles that the former one held. Shorter than [`LINGER`].
const HANDOVER: Duration = Duration::from_secs(10);

/// After so long without a quorum, the session on a console that the cluster held may be a person's.
const OUTAGE_MAX: Duration = Duration::from_secs(30);

/// The most installs that are recorded at once. The other connections are left for people.
const INSTALLS_MAX: usize = 200;

impl Consoles {
    /// Never returns.
    pub async fn run(&self) {
        tokio::join!(self.supervise(), self.copy_from_leader(), self.catch_up());
    }

    async fn supervise(&self) {
        let (mut led_since, mut had_quorum_at) = (Instant::now(), Instant::now());
        loop {
            sleep(TICK).await;
            if self.cluster.has_quorum() {
                had_quorum_at = Instant::now();
            }
            self.close_unneeded();
            if self.is_in_charge() {
                for id in self.cluster.read(recorded_installs) {
                    // Without room it is tried again at the next tick.
                    let _ = self.connect(id);
                }
            } else {
                led_since = Instant::now();
            }
            let may_evict = led_since.elapsed() < HANDOVER && had_quorum_at.elapsed() < OUTAGE_MAX;
            let ids = Vec::from_iter(self.recordings.lock().all.keys().copied());
            for id in ids {
                self.note_failure(id);
                let is_open = self.connections.lock().contains_key(&id);
                if self.cluster.read(|state| id.is_past(state)) {
                    self.recordings.lock().all.remove(&id);
                } else if !is_open {
                    self.inherit(id, may_evict);
                }
            }
        }
    }

    /// Frees a console from the session of a former leader, also if nobody watches: BMCs keep SSH sessions for long.
    fn inherit(&self, id: ConsoleId, may_evict: bool) {
        let is_held = self.recordings.lock().is_held(id);
        if !may_evict {
            self.recordings.lock().release(id);
        } else if is_held && self.is_in_charge() {
            let _ = self.connect(id);
        }
    }

    fn note_failure(&self, id: ConsoleId) {
        let phase = self
            .cluster
            .read(|state| state.install(id.machine).map(|install| install.phase));
        if let Some(recording) = self.recordings.lock().all.get_mut(&id) {
            recording.has_failed = phase == Some(InstallPhase::Failed);
        }
    }

    fn close_unneeded(&self) {
        let mut connected = 0_u32;
        for (connection, needed_at) in self.all_connections() {
            let is_current = self.cluster.read(|state| {
                let machine = state.machine_with_uuid(connection.id.machine);
                let bmc = machine.and_then(|machine| machine.bmc.as_deref());
                bmc == Some(&connection.bmc) && !connection.id.is_past(state)
            });
            let is_needed =
                needed_at.elapsed() < LINGER || connection.status.lock().is_in_login_pause;
            if is_current && is_needed && self.is_in_charge() {
                connected += u32::from(connection.status.lock().keyboard.queue.is_some());
            } else {
                connection.stop.cancel();
                self.connections.lock().remove(&connection.id);
            }
        }
        metrics::gauge!(CONNECTED).set(f64::from(connected));
    }

    /// After a start and after each election, fetches what this node lacks from all others. In a rolling restart the
    /// next node stops soon, and the new leader may be one that has just started.
    async fn catch_up(&self) {
        let mut leader = None;
        loop {
            sleep(TICK / 4).await;
            if leader == self.cluster.leader() || !self.has_bmcs() {
                continue;
            }
            leader = self.cluster.leader();
            let mut others = self
                .cluster
                .read(|state| Vec::from_iter(state.members().map(|member| member.id)));
            others.retain(|node| *node != self.cluster.node_id());
            others.sort_by_key(|node| Some(*node) != leader);
            for node in others {
                self.fetch_missing(node).await;
            }
        }
    }

    async fn fetch_missing(&self, node: NodeId) {
        let mut known: HashSet<ConsoleId> = self.recordings.lock().all.keys().copied().collect();
        for _ in 0..RECORDINGS_MAX / COPIES_MAX {
            let request = ConsoleRequest::Missing {
                known: known.clone(),
            };
            let copies: Vec<RecordingCopy> = ask_node(&self.cluster, node, request)
                .await
                .unwrap_or_default();
            if copies.is_empty() {
                return;
            }
            for copy in copies {
                known.insert(copy.id);
                let mut recordings = self.recordings.lock();
                if !recordings.all.contains_key(&copy.id) {
                    recordings.adopt(copy);
                }
            }
        }
    }

    fn has_bmcs(&self) -> bool {
        self.cluster.read(|state| state.powers().next().is_some())
    }

    async fn copy_from_leader(&self) {
        let (mut source, mut after, mut is_behind) = (None, 0, false);
        loop {
            sleep(if is_behind { TICK / 4 } else { TICK }).await;
            // Each leader has versions of its own.
            if source != self.cluster.leader() {
                (source, after) = (self.cluster.leader(), 0);
            }
            if self.cluster.is_leader() || !self.has_bmcs() {
                continue;
            }
            let request = ConsoleRequest::Copies { after };
            let Some(copies) = ask_leader::<Vec<RecordingCopy>>(&self.cluster, request).await
            else {
                source = None;
                continue;
            };
            is_behind = copies.len() == COPIES_MAX;
            for copy in copies {
                after = copy.version;
                self.recordings.lock().adopt(copy);
            }
        }
    }
}

/// Installs that have begun come before those that wait.
fn recorded_installs(state: &State) -> Vec<ConsoleId> {
    if !state.settings().record_consoles {
        return Vec::new();
    }
    let installs = state
        .powers()
        .filter(|power| {
            state
                .machine_with_uuid(power.machine)
                .is_some_and(|machine| machine.has_real_bmc())
        })
        .filter_map(|power| state.active_install(power.machine));
    let mut installs = Vec::from_iter(installs.filter(|install| !install.is_suspended()));
    installs.sort_by_key(|install| (install.phase != InstallPhase::Open, install.order));
    let first = installs.into_iter().take(INSTALLS_MAX);
    first
        .map(|install| ConsoleId::of(state, install.machine))
        .collect()
}

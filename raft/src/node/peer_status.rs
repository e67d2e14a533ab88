//! Which peers are live, and how they are, by what each of them said last.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use uuid::Uuid;

use super::echo::Echoes;
use super::measurements::Measurements;
use super::{Health, HealthState};
use crate::latency::{Latency, RecentDurations};
use crate::wire::proto;

/// A peer that has been silent for as long as this is dead. A slow link adds the time of a retransmission.
const SILENCE: Duration = Duration::from_millis(700);

/// Round trips vary by so much on a link that is not full.
const JITTER: Duration = Duration::from_millis(20);

/// Another cluster that has not called for so long is no longer reported.
const FOREIGN_CALLER_KEPT: Duration = Duration::from_secs(60);

/// A node of another cluster that takes this host for one of its members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForeignCaller {
    /// Its cluster.
    pub cluster: Uuid,
    /// From where it calls.
    pub address: IpAddr,
}

/// What a peer said last.
#[derive(Clone, Debug)]
pub struct Contact {
    /// When.
    pub at: Instant,
    /// What it said.
    pub status: proto::Status,
    /// Its host has refused a connection since: its process has ended.
    refused: bool,
    /// How long it may be silent.
    patience: Duration,
}

impl Contact {
    /// Whether the peer is live.
    pub fn live(&self) -> bool {
        !self.refused && self.status.fault.is_empty() && self.at.elapsed() < self.patience
    }

    /// How replication works on the peer.
    pub fn replication(&self) -> Option<&proto::Replication> {
        self.status.replication.as_ref()
    }

    /// The health state of the peer.
    pub fn health_state(&self) -> HealthState {
        if !self.status.fault.is_empty() {
            return HealthState::Fault;
        }
        if !self.live() {
            return HealthState::Down;
        }
        let told = self.replication();
        told.map_or(HealthState::Healthy, |told| {
            HealthState::named(&told.health)
        })
    }

    /// The verdict that the peer has given on itself. None if it is down.
    pub fn health(&self) -> Option<Health> {
        let state = self.health_state();
        let reason = match state {
            HealthState::Down => return None,
            HealthState::Fault => self.status.fault.as_str(),
            _ => self.replication().map_or("", |told| &told.reason),
        };
        Some(Health::new(state, reason))
    }

    /// Whether the peer was rolled back, and has not caught up yet.
    pub fn is_rolled_back(&self) -> bool {
        self.replication().is_some_and(|told| told.rolled_back)
    }

    /// Index of the last entry that the peer knows to be committed.
    pub fn committed(&self) -> u64 {
        let told = self.replication().map_or(0, |told| told.committed);
        told.max(self.status.applied)
    }
}

/// What all peers said last.
pub struct PeerStatus {
    contacts: Mutex<BTreeMap<u64, Contact>>,
    round_trips: Mutex<BTreeMap<u64, RecentDurations>>,
    echoes: Echoes,
    live: watch::Sender<Vec<u64>>,
    /// The live peers that are neither about to stop nor left behind.
    serving: watch::Sender<Vec<u64>>,
    /// Wakes those who wait for [`PeerStatus::end_seen`].
    ends: Notify,
    /// The peers whose state differs from this node's.
    differing: Mutex<BTreeSet<u64>>,
    /// The last call from another cluster, and when it came.
    foreign_caller: Mutex<Option<(ForeignCaller, Instant)>>,
}

impl PeerStatus {
    /// Nothing heard yet.
    pub fn new(own_id: u64) -> Self {
        Self {
            contacts: Mutex::default(),
            round_trips: Mutex::default(),
            echoes: Echoes::new(own_id),
            live: watch::Sender::default(),
            serving: watch::Sender::default(),
            ends: Notify::new(),
            differing: Mutex::default(),
            foreign_caller: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Contact>> {
        self.contacts.lock()
    }

    /// A peer said how it is.
    pub fn heard(&self, peer: u64, status: proto::Status) {
        if let Some(echo) = &status.echo {
            self.echoes.heard(peer, echo);
        }
        let ended = status.ended != 0;
        let contact = Contact {
            at: Instant::now(),
            status,
            refused: false,
            patience: SILENCE + self.latency_to(peer).for_retransmission(),
        };
        self.lock().insert(peer, contact);
        self.refresh();
        if ended {
            self.ends.notify_one();
        }
    }

    /// A peer's host refused a connection.
    pub fn refused(&self, peer: u64) {
        if let Some(contact) = self.lock().get_mut(&peer) {
            contact.refused = true;
        }
        self.refresh();
        self.ends.notify_one();
    }

    /// Waits until this node or another one sees that a peer's process has ended.
    pub async fn end_seen(&self) {
        self.ends.notified().await;
    }

    /// Whether a peer's process has ended: its host is there, but refuses connections.
    pub fn has_ended(&self, peer: u64) -> bool {
        self.lock()
            .get(&peer)
            .is_some_and(|contact| contact.refused)
    }

    /// A peer left the cluster.
    pub fn forget(&self, peer: u64) {
        self.lock().remove(&peer);
        self.round_trips.lock().remove(&peer);
        self.echoes.forget(peer);
        self.refresh();
    }

    /// Notes how long a call to a peer has taken.
    pub fn note_round_trip(&self, peer: u64, duration: Duration) {
        self.round_trips
            .lock()
            .entry(peer)
            .or_default()
            .record(duration);
    }

    fn round_trip(&self, peer: u64) -> Option<Duration> {
        self.round_trips.lock().get(&peer)?.typical()
    }

    /// What the peers need to measure the round trip of status messages.
    pub fn echo(&self) -> proto::Echo {
        self.echoes.report()
    }

    /// The round trip of status messages to a peer, if it is much longer than the one that deadlines allow for.
    pub fn sudden_round_trip(&self, peer: u64) -> Option<Duration> {
        let expected = self.round_trip(peer).unwrap_or_default() * 2 + JITTER;
        self.echoes
            .round_trip(peer)
            .filter(|latest| *latest > expected)
    }

    /// The round trips to the live peers.
    pub fn round_trips(&self) -> BTreeMap<u64, Duration> {
        let live = self.live.borrow().clone();
        live.into_iter()
            .filter_map(|peer| Some((peer, self.round_trip(peer)?)))
            .collect()
    }

    /// How slow the link to a peer is, for deadlines that involve no disk.
    pub fn latency_to(&self, peer: u64) -> Latency {
        let latency = Latency {
            sync: Duration::ZERO,
            round_trip: self.round_trip(peer).unwrap_or_default(),
        };
        latency.capped()
    }

    /// What a live peer has measured.
    pub(super) fn measurements_of(&self, peer: u64) -> Measurements {
        let contacts = self.lock();
        let contact = contacts.get(&peer).filter(|contact| contact.live());
        let told = contact.and_then(|contact| contact.status.measurements.as_ref());
        told.map(Measurements::from).unwrap_or_default()
    }

    /// The last contact with a peer.
    pub fn contact(&self, peer: u64) -> Option<Contact> {
        self.lock().get(&peer).cloned()
    }

    /// Whether a peer is live.
    pub fn is_live(&self, peer: u64) -> bool {
        self.lock().get(&peer).is_some_and(Contact::live)
    }

    /// The last contact with a peer, if the peer is live.
    pub fn live_contact(&self, peer: u64) -> Option<Contact> {
        self.contact(peer).filter(Contact::live)
    }

    /// The health state of a peer.
    pub fn health_state(&self, peer: u64) -> HealthState {
        let contacts = self.lock();
        contacts
            .get(&peer)
            .map_or(HealthState::Down, Contact::health_state)
    }

    /// Whether a peer is healthy.
    pub fn is_healthy(&self, peer: u64) -> bool {
        self.health_state(peer) == HealthState::Healthy
    }

    /// Whether a peer is live, but about to stop.
    pub fn is_draining(&self, peer: u64) -> bool {
        self.lock()
            .get(&peer)
            .is_some_and(|contact| contact.live() && contact.status.draining)
    }

    /// Whether a peer was live and is not any more. A peer that has not been heard of yet is neither live
    /// nor dead.
    pub fn is_dead(&self, peer: u64) -> bool {
        self.lock()
            .get(&peer)
            .is_some_and(|contact| !contact.live())
    }

    /// Notices silence; called often.
    pub fn refresh(&self) {
        let (mut live, mut serving) = (Vec::new(), Vec::new());
        for (id, contact) in self.lock().iter().filter(|(_, contact)| contact.live()) {
            live.push(*id);
            if !contact.status.draining && !contact.health_state().is_left_behind() {
                serving.push(*id);
            }
        }
        self.serving.send_if_modified(|known| {
            let changed = *known != serving;
            *known = serving;
            changed
        });
        self.live.send_if_modified(|known| {
            let changed = *known != live;
            if changed {
                metrics::gauge!("muster_raft_live_peers").set(live.len() as f64);
                *known = live;
            }
            changed
        });
    }

    /// Notes the peers whose state differs from this node's. Returns those that are new among them.
    pub fn set_differing(&self, peers: BTreeSet<u64>) -> Vec<u64> {
        metrics::gauge!("muster_raft_diverged_peers").set(peers.len() as f64);
        let mut known = self.differing.lock();
        let new = peers.difference(&known).copied().collect();
        *known = peers;
        new
    }

    /// Whether a peer's state differs from this node's.
    pub fn differs(&self, peer: u64) -> bool {
        self.differing.lock().contains(&peer)
    }

    /// A node of another cluster has dialled this one.
    pub fn note_foreign_caller(&self, caller: ForeignCaller) {
        *self.foreign_caller.lock() = Some((caller, Instant::now()));
    }

    /// A node of another cluster that keeps dialling this one.
    pub fn foreign_caller(&self) -> Option<ForeignCaller> {
        let (caller, at) = (*self.foreign_caller.lock())?;
        (at.elapsed() < FOREIGN_CALLER_KEPT).then_some(caller)
    }

    /// The live peers that are neither about to stop nor left behind, and a way to wait for changes.
    pub fn serving(&self) -> watch::Receiver<Vec<u64>> {
        self.serving.subscribe()
    }

    /// The live peers, and a way to wait for changes.
    pub fn live(&self) -> watch::Receiver<Vec<u64>> {
        self.live.subscribe()
    }
}

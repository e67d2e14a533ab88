//! What this node sees of machines that boot, for their timelines.
//!
//! Each fact is a step of a boot (`spans`), and is then written to the machine's timeline. No
//! answer waits for that: facts are written together, about once a second. Without a quorum they
//! wait here, as long as there is room.

use std::collections::{HashMap, VecDeque};
use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use muster_api::{App, SharedApp, audit};
use muster_raft::{Cluster, ClusterError};
use muster_site::unknown_machines::{BootRequest, Sighting, is_unknown};
use muster_storage::model::{Bootenv, CONFIRM_INSTALL, Seen, TimelineStep};
use muster_storage::{Command, State, Timestamp};
use muster_types::cluster::SYNTHETIC;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::sightings::Sightings;
use super::{Requester, metrics};
use crate::spans::{Span, Spans, TraceId, Visit};

/// Most facts in the queue. More are dropped and counted.
const QUEUE_MAX: usize = 1024;

/// Most facts that wait to be written. The oldest are dropped and counted.
const WAITING_MAX: usize = 4096;

/// Time between two writes.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);

/// If a machine repeats the same step, the step is written again only after this time, in milliseconds.
const SAME_MILLIS: u64 = 30_000;

/// How often a machine's reads from a medium are recorded, or a third of `boot_stall_secs` if that is less.
const MEDIUM_EVERY: Duration = Duration::from_secs(60);

/// Most entries in each table of machines or clients.
const KNOWN_MAX: usize = 4096;

/// How long the last facts may take to be written when the node stops.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Records facts. Clones share it.
#[derive(Clone)]
pub struct Recorder {
    queue: mpsc::Sender<Noted>,
    /// Which machine asked for its script from which address: some have no lease in this cluster.
    requesters: Arc<Mutex<HashMap<IpAddr, Uuid>>>,
    /// Until when nothing is noted about the clients that read from media.
    readers: Arc<Mutex<foldhash::HashMap<IpAddr, Instant>>>,
    /// Unknown machines have no timelines.
    unknown: Arc<Mutex<Sightings>>,
    /// What writes the audit record, once it runs.
    app: Arc<OnceLock<Weak<App>>>,
    cluster: Cluster,
}

/// A step that waits to be logged and written.
struct Noted {
    seen: Seen,
    span: Span,
    /// Whether this recorder writes the step. Otherwise it only logs it.
    written: bool,
}

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Recorder")
    }
}

impl Recorder {
    /// Logs and writes the recorded facts until `stop` is cancelled.
    pub fn start(cluster: Cluster, spans: Spans, stop: CancellationToken) -> Self {
        let (queue, noted) = mpsc::channel(QUEUE_MAX);
        tokio::spawn(run(cluster.clone(), spans, noted, stop));
        Self {
            queue,
            requesters: Arc::default(),
            readers: Arc::default(),
            unknown: Arc::default(),
            app: Arc::default(),
            cluster,
        }
    }

    /// From now on, the secrets that machines get are in the audit record.
    pub fn audit_by(&self, app: &SharedApp) {
        self.app.get_or_init(|| Arc::downgrade(app));
    }

    /// Notes in the audit record that a client with the token of a machine was given these secure params.
    pub fn gave_secrets(&self, machine: Uuid, address: IpAddr, names: &[String]) {
        if let Some(app) = self.app.get().and_then(Weak::upgrade) {
            audit::given_to_machine(&app, machine, address, names);
        }
    }

    /// Notes a fact, if there is room.
    pub fn note(&self, machine: Uuid, step: TimelineStep, visit: Visit) {
        self.take(machine, step, visit, true);
    }

    /// Remembers a request to boot if its MAC is unknown, and not that of a drill.
    pub fn note_unknown(&self, request: BootRequest) {
        let BootRequest { mac, address, .. } = request;
        if mac == SYNTHETIC || !self.cluster.read(|state| is_unknown(state, mac)) {
            return;
        }
        let now = self.cluster.now();
        let is_news = self.unknown.lock().note(request, now);
        if is_news {
            let address = address.map(tracing::field::display);
            tracing::info!(%mac, address, "an unknown machine asks to boot; see `muster machines unknown`");
        }
    }

    /// The MACs that have recently asked this node to boot, and are still unknown.
    pub fn unknown_machines(&self) -> Vec<Sighting> {
        let now = self.cluster.now();
        let mut sightings = self.unknown.lock().recent(now);
        self.cluster
            .read(|state| sightings.retain(|sighting| is_unknown(state, sighting.request.mac)));
        sightings
    }

    /// Notes now and then that a client reads from a medium, if its boot is watched for progress. The step is the same
    /// for all files, so that the timeline counts it in one line.
    pub fn reads_medium(&self, client: Requester, name: &str) {
        if !self.is_reader_due(client.address, client.visit.began) {
            return;
        }
        let is_watched = |machine: &Uuid| {
            self.cluster.read(|state| {
                state
                    .timeline(*machine)
                    .is_some_and(|it| it.under_way.is_some())
            })
        };
        if let Some(machine) = self.machine_at(client.address).filter(is_watched) {
            let path = format!("media/{name}/");
            self.note(machine, TimelineStep::File { path }, client.visit);
        }
    }

    /// Whether it is time to note again that a client makes progress. It is not again for a while.
    pub(super) fn is_reader_due(&self, address: IpAddr, now: Instant) -> bool {
        // Before the lock: the state may be busy, and those who wait for this lock block their workers.
        let pause = match self.cluster.read(|state| state.settings().boot_stall_secs) {
            0 => MEDIUM_EVERY,
            secs => MEDIUM_EVERY.min(Duration::from_secs(secs.into()) / 3),
        };
        let mut readers = self.readers.lock();
        if readers.get(&address).is_some_and(|until| now < *until) {
            return false;
        }
        if readers.len() >= KNOWN_MAX {
            readers.clear();
        }
        readers.insert(address, now + pause);
        true
    }

    /// Notes that the boot of a machine goes on at the IPv6 address of its firmware. An installer that gets this address as
    /// a static one never asks DHCPv6 for it.
    pub fn confirm_address6(&self, machine: Uuid, client: Requester) {
        if let IpAddr::V6(address) = client.address
            && self
                .cluster
                .read(|state| state.is_unconfirmed6(machine, address))
        {
            self.note(machine, TimelineStep::Used6 { address }, client.visit);
        }
    }

    /// Logs a step that another command writes.
    pub fn log(&self, machine: Uuid, step: TimelineStep, visit: Visit) {
        self.take(machine, step, visit, false);
    }

    fn take(&self, machine: Uuid, step: TimelineStep, visit: Visit, written: bool) {
        metrics::step(&step);
        let step = step.shortened();
        let at = self.cluster.now();
        let cluster = self.cluster.cluster_id();
        let (trace, name) = self.cluster.read(|state| {
            let timeline = state.timeline(machine);
            let found = state.machine_with_uuid(machine);
            (
                TraceId::of(cluster, machine, timeline, &step, at),
                found.map_or_else(|| machine.to_string(), |found| found.name.clone()),
            )
        });
        let span = Span {
            trace,
            machine,
            name,
            step: step.clone(),
            protocol: visit.protocol,
            took: visit.began.elapsed(),
            at,
        };
        let noted = Noted {
            seen: Seen { machine, at, step },
            span,
            written,
        };
        if self.queue.try_send(noted).is_err() {
            metrics::facts_dropped(1);
        }
    }

    /// The machine that has this address, if it is known.
    pub fn machine_at(&self, address: IpAddr) -> Option<Uuid> {
        let leased = |state: &State| {
            let mac = super::tree::leased_to(state, address)?;
            Some(state.machine_with_mac(mac)?.uuid)
        };
        let asked = || self.requesters().get(&address).copied();
        let external = |state: &State| match address.to_canonical() {
            IpAddr::V4(address) => Some(
                state
                    .machine_with_mac(state.external_client(address)?)?
                    .uuid,
            ),
            IpAddr::V6(_) => None,
        };
        self.cluster
            .read(leased)
            .or_else(asked)
            .or_else(|| self.cluster.read(external))
    }

    /// Remembers which machine asked from this address.
    pub fn asked(&self, address: IpAddr, machine: Uuid) {
        let mut requesters = self.requesters();
        if requesters.len() >= KNOWN_MAX && !requesters.contains_key(&address) {
            requesters.clear();
        }
        requesters.insert(address, machine);
    }

    fn requesters(&self) -> MutexGuard<'_, HashMap<IpAddr, Uuid>> {
        self.requesters.lock()
    }
}

/// A fact to record when all bytes of a file have been sent.
#[derive(Clone, Debug)]
pub struct OnceSent {
    recorder: Recorder,
    machine: Uuid,
    step: TimelineStep,
    visit: Visit,
}

impl OnceSent {
    /// Prepares `step` for this machine.
    pub fn new(recorder: &Recorder, machine: Uuid, step: TimelineStep, visit: Visit) -> Self {
        Self {
            recorder: recorder.clone(),
            machine,
            step,
            visit,
        }
    }

    /// Records the fact.
    pub fn sent(self) {
        self.recorder.note(self.machine, self.step, self.visit);
    }
}

async fn run(
    cluster: Cluster,
    spans: Spans,
    mut noted: mpsc::Receiver<Noted>,
    stop: CancellationToken,
) {
    let mut waiting = Waiting {
        spans,
        ..Waiting::default()
    };
    let mut ticks = tokio::time::interval(WRITE_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = stop.cancelled() => break,
            next = noted.recv() => {
                let Some(next) = next else { break };
                // The next attempt of an install depends on it.
                let urgent = matches!(next.seen.step, TimelineStep::Kernel { .. }) || confirms_install(&next.seen);
                waiting.take(next);
                if !urgent {
                    continue;
                }
            }
            _ = ticks.tick() => {}
        }
        waiting.take_all(&mut noted);
        waiting.write(&cluster).await;
    }
    waiting.take_all(&mut noted);
    // The node stops even if this write fails.
    let _ = tokio::time::timeout(FLUSH_TIMEOUT, waiting.write(&cluster)).await;
}

/// Facts that are to be written.
#[derive(Default)]
struct Waiting {
    facts: VecDeque<Seen>,
    /// What each machine did last, and when.
    last: HashMap<Uuid, (TimelineStep, Timestamp)>,
    /// Where steps are logged and exported.
    spans: Spans,
}

impl Waiting {
    fn take_all(&mut self, noted: &mut mpsc::Receiver<Noted>) {
        while let Ok(next) = noted.try_recv() {
            self.take(next);
        }
    }

    fn take(&mut self, noted: Noted) {
        if self.is_repeat(&noted.seen) {
            return;
        }
        self.remember(&noted.seen);
        self.spans.log(noted.span);
        if noted.written {
            self.add(noted.seen);
        }
    }

    /// Remembers the last step of a machine.
    fn remember(&mut self, seen: &Seen) {
        if self.last.len() >= KNOWN_MAX && !self.last.contains_key(&seen.machine) {
            self.last.clear();
        }
        self.last.insert(seen.machine, (seen.step.clone(), seen.at));
    }

    fn add(&mut self, seen: Seen) {
        if self.facts.len() >= WAITING_MAX {
            self.facts.pop_front();
            metrics::facts_dropped(1);
        }
        self.facts.push_back(seen);
    }

    /// Whether the step is a recent repeat: a waiting machine asks the same every few seconds.
    fn is_repeat(&self, seen: &Seen) -> bool {
        let Some((last, at)) = self.last.get(&seen.machine) else {
            return false;
        };
        let same = match (last, &seen.step) {
            (
                TimelineStep::Script { boots, why, .. },
                TimelineStep::Script {
                    boots: now,
                    why: reason,
                    ..
                },
            ) => boots == now && why == reason,
            (_, step @ (TimelineStep::OsBound6 { .. } | TimelineStep::Used6 { .. })) => {
                last == step
            }
            (_, step) if step.is_dhcp_answer() => last == step,
            _ => false,
        };
        same && seen.at.0 < at.0.saturating_add(SAME_MILLIS)
    }

    /// Drops the first facts, which may be written already: a missing fact is better than one that is there twice. But a
    /// booted agent cannot enroll without the fact of its script, so those are tried again. So is the confirmation
    /// of an install, without which a selector would not retry it.
    fn drop_in_doubt(&mut self, count: usize) {
        let later = self.facts.split_off(count.min(self.facts.len()));
        self.facts.retain(|seen| confirms_install(seen) || matches!(&seen.step, TimelineStep::Script { boots, attempt: None, .. } if !Bootenv::is_built_in(boots)));
        metrics::facts_dropped(count.saturating_sub(self.facts.len()));
        self.facts.extend(later);
    }

    async fn write(&mut self, cluster: &Cluster) {
        while !self.facts.is_empty() {
            let count = self.facts.len().min(Command::SEEN_MAX);
            let proposal = cluster.own_proposal(Command::Saw {
                node: cluster.node_id(),
                seen: self.facts.iter().take(count).cloned().collect(),
            });
            match cluster.propose(proposal).await {
                Ok(_) => drop(self.facts.drain(..count)),
                Err(ClusterError::Timeout) => return self.drop_in_doubt(count),
                Err(problem) => {
                    tracing::debug!(error = %problem, waiting = self.facts.len(), "cannot write timeline facts yet");
                    return;
                }
            }
        }
    }
}

fn confirms_install(seen: &Seen) -> bool {
    matches!(&seen.step, TimelineStep::File { path } if path == CONFIRM_INSTALL)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(machine: u128, at: u64, step: TimelineStep) -> Seen {
        Seen {
            machine: Uuid::from_u128(machine),
            at: Timestamp(at),
            step,
        }
    }

    fn hold() -> TimelineStep {
        TimelineStep::Script {
            boots: "hold".to_owned(),
            revision: Default::default(),
            attempt: None,
            why: String::new(),
        }
    }

    fn kernel() -> TimelineStep {
        TimelineStep::Kernel {
            path: "k".to_owned(),
        }
    }

    fn noted(seen: Seen) -> Noted {
        let span = Span {
            trace: TraceId([0; 16]),
            machine: seen.machine,
            name: "m".to_owned(),
            step: seen.step.clone(),
            protocol: crate::spans::Protocol::Http,
            took: Duration::ZERO,
            at: seen.at,
        };
        Noted {
            seen,
            span,
            written: true,
        }
    }

    #[test]
    fn a_waiting_machine_is_recorded_at_intervals() {
        let mut waiting = Waiting::default();
        for at in (0..120_000).step_by(10_000) {
            waiting.take(noted(seen(1, at, hold())));
        }
        assert_eq!(waiting.facts.len(), 4);
        for at in [120_000, 120_001] {
            waiting.take(noted(seen(1, at, kernel())));
        }
        assert_eq!(waiting.facts.len(), 6, "each kernel counts");
    }

    #[test]
    fn the_script_that_admits_an_agent_outlasts_a_write_in_doubt() {
        let rescue = TimelineStep::Script {
            boots: "rescue".to_owned(),
            revision: Default::default(),
            attempt: None,
            why: String::new(),
        };
        let mut waiting = Waiting::default();
        for (machine, step) in (1..).zip([hold(), rescue, kernel(), kernel()]) {
            waiting.take(noted(seen(machine, 0, step)));
        }
        waiting.drop_in_doubt(3);
        let machines: Vec<u128> = waiting
            .facts
            .iter()
            .map(|seen| seen.machine.as_u128())
            .collect();
        assert_eq!(machines, [2, 4]);
    }

    #[test]
    fn what_waits_is_bounded_and_the_newest_stay() {
        let mut waiting = Waiting::default();
        let more = WAITING_MAX as u64 + 10;
        for at in 0..more {
            waiting.take(noted(seen(u128::from(at), at, kernel())));
        }
        assert_eq!(waiting.facts.len(), WAITING_MAX);
        assert_eq!(waiting.facts.front().map(|seen| seen.at.0), Some(10));
        assert!(waiting.last.len() <= KNOWN_MAX);
    }
}

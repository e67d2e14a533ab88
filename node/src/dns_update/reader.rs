//! Fills the table of wanted records from the state, in slices, so that no write waits for it.

use std::borrow::Cow;
use std::time::Duration;

use muster_raft::{Cluster, Follow};
use muster_storage::model::{PublishMode, Zone};
use muster_storage::{Revision, State, Timestamp};
use tokio::time::{Instant, sleep};

use super::status::SharedStatus;
use super::wanted::WantedRecords;

/// How long the state is read at a time.
const READ_MAX: Duration = Duration::from_millis(2);

/// The pause between two such reads. Without it, a sweep would take a whole core for each zone.
const READ_PAUSE: Duration = Duration::from_millis(1);

/// The whole state is read again after so long, for names that have changed without an event.
const SWEEP_MIN: Duration = Duration::from_secs(60);

/// In a large site, the pause is so many times as long as the last sweep.
const SWEEP_PAUSE_FACTOR: u32 = 100;

/// The zone is deleted or paused. Its task is about to be aborted, unless that is undone first.
pub struct Suspended;

/// Keeps [`WantedRecords`] up to date.
pub struct WantedRecordsReader {
    cluster: Cluster,
    zone: String,
    status: SharedStatus,
    wanted: WantedRecords,
    follow: Follow,
    /// The revision at the last regular sweep, and when the next one may be.
    swept: (Option<Revision>, Instant),
}

impl WantedRecordsReader {
    pub fn new(cluster: Cluster, zone: String, status: SharedStatus) -> Self {
        Self {
            follow: cluster.follow(cluster.read(State::revision)),
            cluster,
            zone,
            status,
            wanted: WantedRecords::default(),
            swept: (None, Instant::now()),
        }
    }

    /// Hands out the table only when it is complete: the records of a name that it lacks would be deleted.
    pub async fn catch_up(&mut self) -> Result<&mut WantedRecords, Suspended> {
        let (started, revision) = (Instant::now(), self.cluster.read(State::revision));
        let sweeps = started >= self.swept.1 && self.swept.0 != Some(revision);
        if sweeps {
            self.wanted.sweep();
        }
        self.read_all(started).await?;
        if sweeps {
            // A name may have moved meanwhile to an owner that the sweep had passed.
            self.read_all(started).await?;
            let pause = (started.elapsed() * SWEEP_PAUSE_FACTOR).max(SWEEP_MIN);
            self.swept = (Some(revision), Instant::now() + pause);
        }
        Ok(&mut self.wanted)
    }

    /// Works through the changes so far, and through the sweep if one is due.
    async fn read_all(&mut self, started: Instant) -> Result<(), Suspended> {
        let revision = self.cluster.read(State::revision);
        while self.follow.position() < revision {
            match self.follow.waiting() {
                Ok(changes) if changes.is_empty() => break,
                Ok(changes) => self.wanted.follow(changes),
                Err(_) => {
                    self.follow = self.cluster.follow(revision);
                    self.wanted.sweep();
                }
            }
        }
        while self.read_some()? {
            // Nothing is published meanwhile.
            self.status.fall_behind(started);
            sleep(READ_PAUSE).await;
        }
        Ok(())
    }

    /// Returns whether there is more to read.
    fn read_some(&mut self) -> Result<bool, Suspended> {
        let now = self.cluster.now();
        self.cluster.read(|state| {
            let zone = state.get::<Zone>(&self.zone);
            let zone = zone.filter(|zone| zone.publishes()).ok_or(Suspended)?;
            let mode = zone.publish.unwrap_or_default();
            self.wanted.set_mode(mode);
            let is_publishing = matches!(mode, PublishMode::All | PublishMode::Forward);
            self.wanted.set_adoption(zone.adopt_names && is_publishing);
            Ok(read_slice(
                &mut self.wanted,
                state,
                &with_all_records(zone),
                now,
            ))
        })
    }
}

/// Completes a table for one look at a zone, which may be paused.
pub async fn read_once(cluster: &Cluster, zone: &Zone, wanted: &mut WantedRecords) {
    let (zone, now) = (with_all_records(zone), cluster.now());
    wanted.sweep();
    while cluster.read(|state| read_slice(wanted, state, &zone, now)) {
        sleep(READ_PAUSE).await;
    }
}

/// The table also has the records that the mode withdraws.
fn with_all_records(zone: &Zone) -> Cow<'_, Zone> {
    let mut zone = Cow::Borrowed(zone);
    if zone.publish.unwrap_or_default() != PublishMode::All {
        zone.to_mut().publish = Some(PublishMode::All);
    }
    zone
}

/// Returns whether there is more to read.
fn read_slice(wanted: &mut WantedRecords, state: &State, zone: &Zone, now: Timestamp) -> bool {
    let until = Instant::now() + READ_MAX;
    while wanted.step(state, zone, now) {
        if Instant::now() >= until {
            return true;
        }
    }
    false
}

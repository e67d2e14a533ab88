//! The task that publishes one zone: it reads the changes of the state, sends them, and waits out failures.

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_client::guard;
use muster_raft::{Cluster, Follow};
use muster_site::prepare;
use muster_storage::model::{Object, PublishMode, Subnet, Subnet6, Zone};
use muster_storage::state::DnsKey;
use muster_storage::{Revision, State};
use tokio::time::{Instant, sleep};

use super::connection::{Connection, Error};
use super::markers::Owner;
use super::names;
use super::reconciler::Reconciler;
use super::status::{Cause, Failure, SharedStatus};
use super::tsig::Key;
use super::wanted::Wanted;

/// How long changes are gathered while there is nothing else to do. The status is renewed as often.
const IDLE: Duration = Duration::from_millis(250);

/// How long the state is read at a time.
const READ_MAX: Duration = Duration::from_millis(2);

/// The pause between two such reads. Without it, a sweep would take a whole core for each zone.
const READ_PAUSE: Duration = Duration::from_millis(1);

/// The first and the longest pause after a failure.
const RETRY_MIN: Duration = Duration::from_millis(500);
const RETRY_MAX: Duration = Duration::from_secs(15);

/// The whole state is read again after so long, for names that have changed without an event.
const SWEEP_MIN: Duration = Duration::from_secs(60);

/// In a large site, the pause is so many times as long as the last sweep.
const SWEEP_PAUSE_FACTOR: u32 = 100;

/// The most reverse domains in which a new leader looks for old records although it wants none there.
const DOMAINS_PER_SUBNET_MAX: usize = 256;
const DOMAINS_MAX: usize = 4096;

/// Publishes a zone until the task is aborted.
pub async fn run(cluster: Cluster, settings: Zone, status: SharedStatus) {
    let connection = loop {
        // A new leader may not have applied all entries yet, and would remove the newest names.
        if cluster.read_linear(|_| ()).await.is_ok() {
            match connection_for(&cluster, &settings) {
                Ok(connection) => break connection,
                Err(why) => status.set_failure(Some(Failure {
                    server: settings.update_servers.join(", "),
                    why,
                    cause: Cause::Key,
                })),
            };
        }
        sleep(RETRY_MIN).await;
    };
    let site = cluster.read(|state| Some(state.cluster()?.site_digest()));
    let owner = Owner::new(site.unwrap_or_default(), &settings.name);
    let mut reconciler = Reconciler::new(connection, owner, settings.ttl());
    let starts = cluster.read(|state| starting_points(state, &settings.name));
    reconciler.queue.extend(starts);
    let mut reader = Reader::new(cluster, settings.name.clone(), status.clone());
    let (mut pause, mut retry_at, mut report_at) = (RETRY_MIN, Instant::now(), Instant::now());
    loop {
        let Ok(wanted) = reader.catch_up().await else {
            sleep(IDLE).await;
            continue;
        };
        reconciler.queue.extend(wanted.take_changed());
        let mut is_busy = false;
        if Instant::now() >= retry_at {
            let result = reconciler.step(wanted).await;
            note_result(
                &settings,
                &status,
                reconciler.connection.server(),
                result.as_ref().err(),
            );
            match result {
                Ok(has_worked) => (is_busy, pause) = (has_worked, RETRY_MIN),
                Err(_) => {
                    reconciler.connection.fail_over();
                    (retry_at, pause) = (Instant::now() + pause, (pause * 2).min(RETRY_MAX));
                }
            }
        }
        if !is_busy || Instant::now() >= report_at {
            status.set_progress(reconciler.queue.since(), |status| reconciler.report(status));
            report_at = Instant::now() + IDLE;
        }
        if is_busy {
            tokio::task::yield_now().await;
        } else {
            reconciler.connection.close();
            sleep(IDLE).await;
        }
    }
}

fn connection_for(cluster: &Cluster, zone: &Zone) -> Result<Connection, String> {
    let servers = zone.update_addresses();
    servers
        .iter()
        .try_for_each(|server| guard::check(server.ip()))?;
    let secret = prepare::open_secret(cluster, &Object::Zone(zone.clone()))
        .map_err(|problem| format!("the secret cannot be decrypted: {}", problem.detail))?;
    let secret = STANDARD
        .decode(secret.trim())
        .map_err(|_| "the secret is not in Base64")?;
    let name = zone
        .tsig_key
        .as_deref()
        .and_then(names::name)
        .ok_or("the key has no name")?;
    let key = Key::new(name, zone.tsig_algorithm.unwrap_or_default(), &secret);
    let domain = names::name(&zone.name).ok_or("DNS cannot carry the name of the zone")?;
    Ok(Connection::new(servers, key, domain))
}

/// Only the beginning and the end of an outage are logged.
fn note_result(
    zone: &Zone,
    status: &SharedStatus,
    server: Option<SocketAddr>,
    error: Option<&Error>,
) {
    let failure = error.map(|error| Failure {
        server: server.map(|server| server.to_string()).unwrap_or_default(),
        why: error.to_string(),
        cause: match error {
            Error::Key(_) => Cause::Key,
            Error::NoZone(_) | Error::RefusesAll(_) => Cause::NoUpdates,
            _ => Cause::Connection,
        },
    });
    match (status.set_failure(failure), error) {
        (true, Some(error)) => tracing::warn!(zone = zone.name, %error, "DNS updates are delayed"),
        (true, None) => tracing::info!(zone = zone.name, "DNS updates work again"),
        (false, _) => {}
    }
}

/// A key in the zone and in each of its reverse domains. They lead to the server's zones, and so to the records of names
/// that have ended under another leader.
fn starting_points(state: &State, zone: &str) -> Vec<DnsKey> {
    let Some(zone) = state.get::<Zone>(zone) else {
        return Vec::new();
    };
    let of_ipv4 = state
        .all::<Subnet>()
        .filter(|subnet| zone.covers(subnet))
        .flat_map(|subnet| {
            let networks = subnet.cidr.subnets(subnet.cidr.prefix_len().max(24));
            let networks = networks.into_iter().flatten().take(DOMAINS_PER_SUBNET_MAX);
            networks.map(|network| IpAddr::V4(network.network()))
        });
    let of_ipv6 = state
        .all::<Subnet6>()
        .filter(|subnet| zone.covers_named(&subnet.name))
        .map(|subnet| IpAddr::V6(subnet.cidr.network()));
    let addresses = of_ipv6
        .chain(of_ipv4)
        .take(DOMAINS_MAX)
        .map(DnsKey::Address);
    addresses
        .chain([DnsKey::Name(format!("any.{}", zone.name).into())])
        .collect()
}

/// The zone is deleted or paused. Its task is about to be aborted, unless that is undone first.
struct Suspended;

/// Keeps [`Wanted`] up to date.
struct Reader {
    cluster: Cluster,
    zone: String,
    status: SharedStatus,
    wanted: Wanted,
    follow: Follow,
    /// The revision at the last regular sweep, and when the next one may be.
    swept: (Option<Revision>, Instant),
}

impl Reader {
    fn new(cluster: Cluster, zone: String, status: SharedStatus) -> Self {
        Self {
            follow: cluster.follow(cluster.read(State::revision)),
            cluster,
            zone,
            status,
            wanted: Wanted::default(),
            swept: (None, Instant::now()),
        }
    }

    /// Hands out the table only when it is complete: the records of a name that it lacks would be deleted.
    async fn catch_up(&mut self) -> Result<&mut Wanted, Suspended> {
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
            let mut zone = Cow::Borrowed(zone);
            if mode != PublishMode::All {
                zone.to_mut().publish = Some(PublishMode::All);
            }
            let until = Instant::now() + READ_MAX;
            while self.wanted.step(state, &zone, now) {
                if Instant::now() >= until {
                    return Ok(true);
                }
            }
            Ok(false)
        })
    }
}

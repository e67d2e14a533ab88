//! The task that publishes one zone: it reads the changes of the state, sends them, and waits out failures.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_client::guard;
use muster_raft::Cluster;
use muster_site::prepare;
use muster_storage::State;
use muster_storage::model::{Object, Subnet, Subnet6, Zone};
use muster_storage::state::{DnsKey, UnknownLeases};
use tokio::time::{Instant, sleep};

use super::connection::{DnsConnectionError, ZoneConnection};
use super::markers::Owner;
use super::names;
use super::reader::WantedRecordsReader;
use super::reconciler::Reconciler;
use super::status::{Cause, PublishFailure, SharedStatus};
use super::tsig::DnsUpdateKey;

/// How long changes are gathered while there is nothing else to do. The status is renewed as often.
const IDLE: Duration = Duration::from_millis(250);

/// The first and the longest pause after a failure.
const RETRY_MIN: Duration = Duration::from_millis(500);
const RETRY_MAX: Duration = Duration::from_secs(15);

const RETRIES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(RETRY_MIN)
    .with_max_delay(RETRY_MAX)
    .without_max_times();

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
                Err(why) => status.set_failure(Some(PublishFailure {
                    server: settings.update_servers.join(", "),
                    why,
                    cause: Cause::Key,
                })),
            };
        }
        sleep(RETRY_MIN).await;
    };
    let owner = owner_for(&cluster, &settings);
    let mut reconciler = Reconciler::new(connection, owner, settings.ttl());
    let starts = cluster.read(|state| starting_points(state, &settings.name));
    reconciler.queue.extend(starts);
    let mut reader =
        WantedRecordsReader::new(cluster.clone(), settings.name.clone(), status.clone());
    let mut pauses = RETRIES.build();
    let (mut retry_at, mut report_at) = (Instant::now(), Instant::now());
    loop {
        let Ok(wanted) = reader.catch_up().await else {
            sleep(IDLE).await;
            continue;
        };
        reconciler.queue.extend(wanted.take_changed());
        reconciler.set_unknown_leases(unknown_leases(&cluster, &settings.name), wanted);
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
                Ok(has_worked) => (is_busy, pauses) = (has_worked, RETRIES.build()),
                Err(_) => {
                    reconciler.connection.fail_over();
                    retry_at = Instant::now() + pauses.next().unwrap_or(RETRY_MAX);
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

fn unknown_leases(cluster: &Cluster, zone: &str) -> UnknownLeases {
    let now = cluster.now();
    let unknown = cluster.read(|state| Some(state.unknown_leases(state.get(zone)?, now)));
    unknown.unwrap_or_default()
}

pub fn owner_for(cluster: &Cluster, zone: &Zone) -> Owner {
    let site = cluster.read(|state| Some(state.cluster()?.site_digest()));
    Owner::new(site.unwrap_or_default(), &zone.name)
}

pub fn connection_for(cluster: &Cluster, zone: &Zone) -> Result<ZoneConnection, String> {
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
    let key = DnsUpdateKey::new(name, zone.tsig_algorithm.unwrap_or_default(), &secret);
    let domain = names::name(&zone.name).ok_or("DNS cannot carry the name of the zone")?;
    Ok(ZoneConnection::new(servers, key, domain))
}

/// Only the beginning and the end of an outage are logged.
fn note_result(
    zone: &Zone,
    status: &SharedStatus,
    server: Option<SocketAddr>,
    error: Option<&DnsConnectionError>,
) {
    let failure = error.map(|error| PublishFailure {
        server: server.map(|server| server.to_string()).unwrap_or_default(),
        why: error.to_string(),
        cause: match error {
            DnsConnectionError::Key(_) => Cause::Key,
            DnsConnectionError::NoZone(_) | DnsConnectionError::RefusesAll(_) => Cause::NoUpdates,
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

//! Metrics that are computed at each scrape. A recorder would keep reporting subnets and pools that were deleted.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;

use metrics::{Unit, describe_gauge};
use muster_raft::{Cluster, HealthState};
use muster_storage::State;
use muster_storage::journal::Stream;
use muster_storage::model::{BmcCause, HealthLevel, JobPhase, Machine, MachineClaim, MachinePool};
use muster_storage::state::{Budget, MachineStatus};
use muster_types::cluster::VirtualIp;

use crate::dns_update::status::{Unpublished, ZoneStatus};

/// Most series of one metric. The fullest are shown, and the rest are counted.
const SERIES_MAX: usize = 2000;

/// Name and meaning.
type Family = (&'static str, &'static str);

const BUILD: Family = (
    "muster_build_info",
    "1 on every node, by the node's name and the version of its binary",
);
const DRAINING: Family = (
    "muster_draining",
    "1 on a node that is about to be stopped: it hands over leadership and takes no new work",
);
const HEALTHY: Family = (
    "muster_healthy",
    "1 on a node that takes and commits log entries, otherwise 0",
);
const HEALTH_STATE: Family = (
    "muster_health_state",
    "1 for the health verdict of this node, and 0 for all others, by state",
);
const ROOM_SURVIVABLE: Family = (
    "muster_room_loss_survivable",
    "1 if the site would keep its quorum, its service and its files without a room, otherwise 0, by room",
);
const CA_ROTATION: Family = (
    "muster_ca_rotation_unfinished",
    "1 while the cluster trusts both an old and a new CA, otherwise 0; the same on every node",
);
const SYNC_TIME: Family = (
    "muster_disk_sync_seconds",
    "How long a sync of the Raft log takes on this node: the median of the last five",
);
const ROUND_TRIP: Family = (
    "muster_peer_round_trip_seconds",
    "The round trip from this node to a live peer, by peer: the median of the last five probes",
);
const UNREACHABLE: Family = (
    "muster_unreachable_addresses",
    "Addresses of this node at which its peers get no answer from TFTP or HTTP boot, or that have no carrier",
);
const BLOCKED: Family = (
    "muster_dhcp_blocked_addresses",
    "Addresses of changed reservations that a node without a quorum may still give to their former clients; the same on every node",
);
const LEASES: Family = (
    "muster_dhcp_leases",
    "Leases that are bound, by subnet; the same on every node",
);
const ADDRESS_HELD: Family = (
    "muster_service_address_held",
    "1 if this node holds a virtual IP, otherwise 0, by address",
);
const POOL_ADDRESSES: Family = (
    "muster_dhcp_pool_addresses",
    "Addresses in a pool, by subnet, class and pool; the same on every node",
);
const POOL_TAKEN: Family = (
    "muster_dhcp_pool_taken",
    "Addresses of a pool that are leased, reserved or held, by subnet, class and pool; the same on every node",
);
const RETURNED: Family = (
    "muster_dhcp_returned_addresses",
    "Released addresses that are not free yet, because a node has not applied the release or may have confirmed the lease since; the same on every node",
);
const SERIES_HIDDEN: Family = (
    "muster_dhcp_series_hidden",
    "Subnets and pools that are in no metric because there are more than 2,000 of them",
);
const JOURNAL_TAIL: Family = (
    "muster_journal_tail_bytes",
    "Bytes of the journal that are not sealed into files yet, by stream; the same on every node",
);
const JOURNAL_SEALED: Family = (
    "muster_journal_bytes",
    "Bytes in the sealed files of the journal, by stream; the same on every node",
);
const JOURNAL_MISSING: Family = (
    "muster_journal_files_missing",
    "Files of the journal that are not on this node's disk",
);
const SITE_CERTIFICATE: Family = (
    "muster_site_certificate_expiry_timestamp_seconds",
    "When the last company certificate for a name of the site expires, by name; the same on every node",
);

const POWER_ORDERS: Family = (
    "muster_power_orders_open",
    "Power actions that have not ended; the same on every node",
);
const BMC_PROBLEMS: Family = (
    "muster_bmc_problems",
    "BMCs that cannot be used, by cause; the same on every node",
);
const STATUSES: Family = (
    "muster_machines_by_status",
    "Machines by their field `status`; the same on every node",
);
const HARDWARE_HEALTH: Family = (
    "muster_hardware_health_machines",
    "Machines that are not in maintenance, by the status that their BMCs reported last: ok, warning, critical; the same on every node",
);
const FIRMWARE: Family = (
    "muster_firmware_machines",
    "Machines by model, component (bios, bmc) and firmware version; the same on every node",
);
const FLASHES_IN_DOUBT: Family = (
    "muster_firmware_updates_in_doubt",
    "Machines whose firmware update was not seen to end; the same on every node",
);
const DISCOVERED: Family = (
    "muster_discovered_machines",
    "Discovered machines that wait to be accepted; the same on every node",
);
const UNKNOWN: Family = (
    "muster_unknown_machines",
    "MACs that have asked this node to boot within a day, and belong to no known or discovered machine; at most 1,000",
);

const JOBS: Family = (
    "muster_jobs_open",
    "Jobs that have not ended, by phase: running, paused; the same on every node",
);

const POOL_MACHINES: Family = (
    "muster_pool_machines",
    "Machines of a pool, by pool and phase: free, busy, held, releasing, release_failed; the same on every node",
);
const CLAIM_MACHINES: Family = (
    "muster_claim_machines",
    "Machines of a claim, by pool, holder and user, for the 2,000 largest claims; the same on every node",
);
const CLAIM_START: Family = (
    "muster_claim_start_timestamp_seconds",
    "When a claim was made, by pool, holder and user, for the 2,000 largest claims; the same on every node",
);
const CLAIM_EXPIRY: Family = (
    "muster_claim_expiry_timestamp_seconds",
    "When a claim expires, by pool, holder and user, for those of the 2,000 largest claims that do; the same on every node",
);

const BUDGET_SPENT: Family = (
    "muster_budget_spent_bytes",
    "Estimated memory of a part of the state, by budget; the same on every node",
);
const BUDGET_SIZE: Family = (
    "muster_budget_size_bytes",
    "The most memory that a part of the state may take, by budget",
);

const DNS_UPDATE_UP: Family = (
    "muster_dns_update_up",
    "1 if the site's DNS server has answered the last request and accepted the key, otherwise 0, by zone; only on the leader",
);
const DNS_UPDATE_DELAY: Family = (
    "muster_dns_update_delay_seconds",
    "For how long the oldest change has waited to be sent to the site's DNS server, by zone; only on the leader",
);
const DNS_UPDATE_NAMES: Family = (
    "muster_dns_update_names",
    "Names and addresses that a zone publishes, by zone and state: published, waiting, conflict, refused, no_zone, unknown; only on the leader",
);

/// All of them.
const FAMILIES: [Family; 38] = [
    CA_ROTATION,
    ROOM_SURVIVABLE,
    DNS_UPDATE_UP,
    DNS_UPDATE_DELAY,
    DNS_UPDATE_NAMES,
    HEALTHY,
    HEALTH_STATE,
    SYNC_TIME,
    ROUND_TRIP,
    UNREACHABLE,
    BLOCKED,
    POOL_MACHINES,
    CLAIM_MACHINES,
    CLAIM_START,
    CLAIM_EXPIRY,
    BUDGET_SPENT,
    BUDGET_SIZE,
    ADDRESS_HELD,
    JOBS,
    POWER_ORDERS,
    BMC_PROBLEMS,
    FLASHES_IN_DOUBT,
    HARDWARE_HEALTH,
    STATUSES,
    FIRMWARE,
    DISCOVERED,
    UNKNOWN,
    BUILD,
    DRAINING,
    LEASES,
    POOL_ADDRESSES,
    POOL_TAKEN,
    RETURNED,
    SERIES_HIDDEN,
    JOURNAL_TAIL,
    JOURNAL_SEALED,
    JOURNAL_MISSING,
    SITE_CERTIFICATE,
];

/// Describes the metrics, for the reference page.
pub fn describe() {
    for (name, meaning) in FAMILIES {
        match name.rsplit('_').next() {
            Some("bytes") => describe_gauge!(name, Unit::Bytes, meaning),
            Some("seconds") => describe_gauge!(name, Unit::Seconds, meaning),
            _ => describe_gauge!(name, meaning),
        }
    }
}

/// The names of these metrics.
pub fn names() -> impl Iterator<Item = &'static str> {
    FAMILIES.into_iter().map(|(name, _)| name)
}

/// The metrics of the node and of the state, in the text format of Prometheus.
pub fn read(
    cluster: &Cluster,
    addresses: &[VirtualIp],
    reachability: &crate::reachability::Reachability,
    unknown_machines: usize,
) -> String {
    let mut text = String::new();
    let version = env!("CARGO_PKG_VERSION");
    let own = [("node", cluster.node_name()), ("version", version)];
    family(&mut text, BUILD, [(own.as_slice(), 1)]);
    let draining = u64::from(cluster.is_draining());
    family(&mut text, DRAINING, [([].as_slice(), draining)]);
    let health = cluster.health();
    family(
        &mut text,
        HEALTHY,
        [([].as_slice(), u64::from(health.is_healthy()))],
    );
    let states =
        HealthState::ALL.map(|state| ([("state", state.name())], u64::from(state == health.state)));
    family(&mut text, HEALTH_STATE, states);
    of_latency(&mut text, cluster);
    let is_rotating = cluster.read(State::is_rotating_ca);
    family(
        &mut text,
        CA_ROTATION,
        [([].as_slice(), u64::from(is_rotating))],
    );
    let rooms = cluster.rooms(None);
    let survivable = rooms.iter().map(|room| {
        (
            [("room", room.name.as_str())],
            u64::from(room.problem.is_none()),
        )
    });
    family(&mut text, ROOM_SURVIVABLE, survivable);
    let mut unreachable = reachability.unreachable();
    unreachable.retain(|found| found.node == cluster.node_id());
    family(&mut text, UNREACHABLE, [([].as_slice(), unreachable.len())]);
    family(&mut text, UNKNOWN, [([].as_slice(), unknown_machines)]);
    let blocked = cluster.read(|state| state.blocked_addresses().len());
    family(&mut text, BLOCKED, [([].as_slice(), blocked)]);
    let held = addresses.iter().map(|it| {
        let holds = it.holders.iter().any(|name| name == cluster.node_name());
        ([("address", it.address.as_str())], u64::from(holds))
    });
    family(&mut text, ADDRESS_HELD, held);
    cluster.read(|state| of_state(&mut text, state));
    cluster.read(|state| of_machines(&mut text, state));
    cluster.read(|state| of_statuses(&mut text, state));
    cluster.read(|state| of_pools(&mut text, state));
    cluster.read(|state| of_claims(&mut text, state));
    cluster.read(|state| of_budgets(&mut text, state));
    of_journal(&mut text, cluster);
    let now = cluster.now();
    let covered = cluster.read(|state| muster_site::certificates::coverage(state, now));
    let ends = covered
        .iter()
        .map(|it| ([("name", it.name.as_str())], it.until.0 / 1000));
    family(&mut text, SITE_CERTIFICATE, ends);
    text
}

/// The metrics of the zones that this node publishes.
pub fn of_dns_updates(zones: &[ZoneStatus]) -> String {
    let mut text = String::new();
    let by_zone = |value: fn(&ZoneStatus) -> u64| {
        zones
            .iter()
            .map(move |status| ([("zone", status.zone.as_str())], value(status)))
    };
    family(
        &mut text,
        DNS_UPDATE_UP,
        by_zone(|status| status.failure.is_none().into()),
    );
    family(
        &mut text,
        DNS_UPDATE_DELAY,
        by_zone(|status| status.delay_secs),
    );
    let names = zones.iter().flat_map(|status| {
        let counts = [
            ("published", status.published),
            ("waiting", status.waiting),
            ("conflict", Unpublished::total(&status.conflicts)),
            ("refused", Unpublished::total(&status.refused)),
            ("no_zone", Unpublished::total(&status.without_zone)),
            ("unknown", Unpublished::total(&status.unknown)),
        ];
        counts.map(|(state, count)| ([("zone", status.zone.as_str()), ("state", state)], count))
    });
    family(&mut text, DNS_UPDATE_NAMES, names);
    text
}

fn of_latency(text: &mut String, cluster: &Cluster) {
    let status = cluster.status();
    let own = status
        .nodes
        .iter()
        .find(|node| node.id == cluster.node_id());
    let sync = own.and_then(|node| node.sync);
    family(
        text,
        SYNC_TIME,
        sync.map(|sync| ([].as_slice(), sync.as_secs_f64())),
    );
    let round_trips = own.into_iter().flat_map(|node| &node.round_trips);
    family(
        text,
        ROUND_TRIP,
        round_trips.map(|(peer, round_trip)| ([("peer", peer.as_str())], round_trip.as_secs_f64())),
    );
}

fn of_machines(text: &mut String, state: &State) {
    let jobs = |phase| state.all_jobs().filter(|(_, it)| it.phase == phase).count() as u64;
    family(
        text,
        JOBS,
        [
            ([("phase", "running")], jobs(JobPhase::Running)),
            ([("phase", "paused")], jobs(JobPhase::Paused)),
        ],
    );
    family(
        text,
        POWER_ORDERS,
        [([].as_slice(), state.open_power_orders().count() as u64)],
    );
    let causes = [
        BmcCause::Unreachable,
        BmcCause::Certificate,
        BmcCause::Login,
        BmcCause::Identity,
        BmcCause::Answer,
    ];
    let count = |cause| {
        state
            .powers()
            .flat_map(|it| &it.problem)
            .filter(|it| it.cause == cause)
            .count() as u64
    };
    let counts = causes.map(|cause| (cause.to_string(), count(cause)));
    family(
        text,
        BMC_PROBLEMS,
        counts
            .iter()
            .map(|(cause, count)| ([("cause", cause.as_str())], *count)),
    );
    let in_doubt = state
        .powers()
        .filter(|power| power.has_flash_in_doubt())
        .count();
    family(text, FLASHES_IN_DOUBT, [([].as_slice(), in_doubt as u64)]);
    let waiting = state.all_discovered().filter(|it| !it.ignored).count();
    family(text, DISCOVERED, [([].as_slice(), waiting as u64)]);
    of_hardware(text, state);
}

fn of_statuses(text: &mut String, state: &State) {
    let mut counts = BTreeMap::from(MachineStatus::ALL.map(|status| (status, 0_u64)));
    for machine in state.all::<Machine>() {
        *counts.entry(state.machine_status(machine).0).or_default() += 1;
    }
    let series = counts
        .into_iter()
        .map(|(status, count)| ([("status", status.word())], count));
    family(text, STATUSES, series);
}

fn of_hardware(text: &mut String, state: &State) {
    let levels = [HealthLevel::Ok, HealthLevel::Warning, HealthLevel::Critical].map(|level| {
        let machines = state
            .health_in_service()
            .filter(|health| health.level() == Some(level));
        (level.to_string(), machines.count() as u64)
    });
    let series = levels
        .iter()
        .map(|(level, count)| ([("status", level.as_str())], *count));
    family(text, HARDWARE_HEALTH, series);
    let mut series = Vec::new();
    for ((model, component), versions) in state.firmware_counts() {
        for (version, count) in versions {
            series.push((
                [
                    ("model", model),
                    ("component", component),
                    ("version", version),
                ],
                count,
            ));
        }
    }
    fullest(&mut series, |(_, count)| *count);
    family(text, FIRMWARE, series);
}

fn of_pools(text: &mut String, state: &State) {
    let pools = state.all::<MachinePool>().take(SERIES_MAX);
    let usages = Vec::from_iter(pools.map(|it| muster_site::view::pool_usage(state, &it.name)));
    let series = usages.iter().flat_map(|usage| {
        let counts = [
            ("free", usage.free),
            ("busy", usage.busy),
            ("held", usage.held),
            ("releasing", usage.releasing),
            ("release_failed", usage.failed),
        ];
        counts.map(|(phase, count)| {
            (
                [("pool", usage.pool.as_str()), ("phase", phase)],
                count as u64,
            )
        })
    });
    family(text, POOL_MACHINES, series);
}

fn of_claims(text: &mut String, state: &State) {
    let mut counts = BTreeMap::<(&str, &str), u64>::new();
    for pooled in state.all_pooled().filter(|it| it.is_held()) {
        let holder = pooled.holder.as_deref().unwrap_or_default();
        *counts.entry((holder, pooled.pool.as_str())).or_default() += 1;
    }
    let mut claims: Vec<(&MachineClaim, u64)> = counts
        .into_iter()
        .filter_map(|((holder, pool), count)| Some((state.claim(holder, pool)?, count)))
        .collect();
    fullest(&mut claims, |(_, count)| *count);
    let sizes = claims
        .iter()
        .map(|(claim, count)| (labels_of(claim), *count));
    family(text, CLAIM_MACHINES, sizes);
    let starts = claims
        .iter()
        .map(|(claim, _)| (labels_of(claim), claim.since.0 / 1000));
    family(text, CLAIM_START, starts);
    let expiries = claims
        .iter()
        .filter_map(|(claim, _)| Some((labels_of(claim), claim.expiry?.at.0 / 1000)));
    family(text, CLAIM_EXPIRY, expiries);
}

fn labels_of(claim: &MachineClaim) -> [(&str, &str); 3] {
    [
        ("pool", claim.pool.as_str()),
        ("holder", claim.holder.as_str()),
        ("user", claim.user.0.as_str()),
    ]
}

fn of_budgets(text: &mut String, state: &State) {
    let spent = Budget::ALL.map(|it| ([("budget", it.word())], state.spent(it)));
    family(text, BUDGET_SPENT, spent);
    let sizes = Budget::ALL.map(|it| ([("budget", it.word())], it.size()));
    family(text, BUDGET_SIZE, sizes);
}

fn of_journal(text: &mut String, cluster: &Cluster) {
    let held = cluster.blobs().held();
    let by_stream =
        |value: &dyn Fn(Stream) -> u64| Stream::ALL.map(|it| ([("stream", it.word())], value(it)));
    cluster.read(|state| {
        family(
            text,
            JOURNAL_TAIL,
            by_stream(&|it| state.tail_octets(it) as u64),
        );
        family(
            text,
            JOURNAL_SEALED,
            by_stream(&|it| state.journal_files(it).map(|file| file.size).sum()),
        );
        let missing = state
            .all_journal_files()
            .filter(|it| !held.contains(&it.sha256));
        family(
            text,
            JOURNAL_MISSING,
            [([].as_slice(), missing.count() as u64)],
        );
    });
}

fn of_state(text: &mut String, state: &State) {
    let mut leases: Vec<(&str, u64)> = state.bound_by_subnet().collect();
    let mut hidden = fullest(&mut leases, |(_, count)| *count);
    let labelled = leases.iter().map(|(subnet, n)| ([("subnet", *subnet)], *n));
    family(text, LEASES, labelled);
    let returned = state.returned().count() as u64;
    family(text, RETURNED, [([].as_slice(), returned)]);

    let mut pools: Vec<_> = state.pools().collect();
    // In thousandths, to tell nearly full pools apart.
    hidden += fullest(&mut pools, |usage| {
        u64::from(usage.taken) * 1000 / u64::from(usage.pool.len()).max(1)
    });
    let pools: Vec<_> = pools
        .iter()
        .map(|usage| (usage, usage.pool.to_string()))
        .collect();
    let counts = |count: fn(&muster_storage::state::PoolUsage<'_>) -> u32| {
        pools.iter().map(move |(usage, pool)| {
            let class = usage.class.unwrap_or_default();
            let labels = [("subnet", usage.subnet), ("class", class), ("pool", pool)];
            (labels, u64::from(count(usage)))
        })
    };
    family(text, POOL_ADDRESSES, counts(|usage| usage.pool.len()));
    family(text, POOL_TAKEN, counts(|usage| usage.taken));
    family(text, SERIES_HIDDEN, [([].as_slice(), hidden as u64)]);
}

/// Keeps the [`SERIES_MAX`] items with the highest values. Returns how many were dropped.
fn fullest<T>(all: &mut Vec<T>, most: impl Fn(&T) -> u64) -> usize {
    let hidden = all.len().saturating_sub(SERIES_MAX);
    if hidden > 0 {
        all.sort_by_key(|one| Reverse(most(one)));
        all.truncate(SERIES_MAX);
    }
    hidden
}

/// Writes one gauge. Writing to a string does not fail.
fn family<'a, L: AsRef<[(&'a str, &'a str)]>>(
    text: &mut String,
    (name, meaning): Family,
    series: impl IntoIterator<Item = (L, impl std::fmt::Display)>,
) {
    let _ = write!(text, "# HELP {name} {meaning}\n# TYPE {name} gauge\n");
    for (labels, value) in series {
        text.push_str(name);
        for (place, (label, value)) in labels.as_ref().iter().enumerate() {
            let open = if place == 0 { '{' } else { ',' };
            let _ = write!(text, "{open}{label}=\"{}\"", escaped(value));
        }
        if !labels.as_ref().is_empty() {
            text.push('}');
        }
        let _ = writeln!(text, " {value}");
    }
}

/// Escapes a label value.
fn escaped(value: &str) -> String {
    value
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_escaped_and_none_have_no_braces() {
        let mut text = String::new();
        family(&mut text, DRAINING, [([].as_slice(), 1)]);
        let odd = [("subnet", "a\"b\\c\nd"), ("class", "")];
        family(&mut text, LEASES, [(odd, 7)]);
        let samples: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
        let wanted = [
            "muster_draining 1",
            r#"muster_dhcp_leases{subnet="a\"b\\c\nd",class=""} 7"#,
        ];
        assert_eq!(samples, wanted);
    }

    #[test]
    fn the_fullest_are_shown_and_the_others_counted() {
        let mut all: Vec<u64> = (0..3000).collect();
        assert_eq!(fullest(&mut all, |n| *n), 1000);
        assert_eq!(all.len(), SERIES_MAX);
        assert!(all.iter().all(|n| *n >= 1000));
        let mut few = vec![2, 1];
        assert_eq!(fullest(&mut few, |n| *n), 0);
        assert_eq!(few, [2, 1]);
    }
}

//! What a node knows of its site, and what the others say of themselves.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use muster_raft::{Cluster, Role, VouchedByAll};
use muster_site::node::Question;
use muster_site::{prepare, unknown_machines};
use muster_storage::model::{Lease, Mac, NodeId, Object, ObjectKind, StoredRecord, SubnetMode};
use muster_storage::{State, Timestamp};
use muster_types::cluster::VirtualIp;

use super::access::Access;
use super::facts::{
    Clock, ClusterFacts, ExaminedNode, ForeignCaller, HostFacts, Incomplete, Kept, MemberFacts,
    SiteFacts, Subnet, Unavailable, Unhealthy, Unheard,
};
use super::ipv6::{self, NodeIpv6};
use super::machines::Machines;
use super::{alerts, host};
use crate::backups::Backups;
use crate::boot::loaders::names;
use crate::dhcp;
use crate::dhcp::links::Links;
use crate::peers;
use crate::reachability::Reachability;
use muster_config::ServeOptions;

/// How long a look at the host may take.
const HOST: Duration = Duration::from_secs(5);

/// How many objects are read before the state is released for others.
const LOOK_MAX: usize = 64;

/// How many objects of one sort are reported.
const TOLD_MAX: usize = 200;

const DAY: u64 = 24 * 3600 * 1000;

/// Gathers the facts about this node and its site.
#[derive(Clone)]
pub struct Inspector {
    /// The cluster.
    pub cluster: Cluster,
    /// The DHCP service of this node.
    pub dhcp: dhcp::DhcpServer,
    /// Its DHCPv6 service.
    pub dhcp6: crate::dhcp6::Dhcp6Server,
    /// What listens to IPv6 routers.
    pub ra: crate::ra::RaServer,
    /// Its DNS service.
    pub dns: crate::dns::DnsService,
    /// What it publishes to the site's own DNS server.
    pub publisher: crate::dns_update::Publisher,
    /// Its scheduled backups.
    pub backups: Backups,
    /// The data directory of this node.
    pub data_dir: PathBuf,
    /// How this node was started.
    pub options: ServeOptions,
}

impl Inspector {
    /// The facts about this node. With `probe`, it first looks for other DHCP servers. With `forwarders`, it asks the DNS
    /// forwarders.
    pub async fn node(&self, probe: bool, forwarders: bool) -> ExaminedNode {
        let (data_dir, options) = (self.data_dir.clone(), self.options.clone());
        let chosen = chosen_loaders(&self.cluster);
        let look = move || host::look(&data_dir, &options, true, &chosen);
        let host = tokio::task::spawn_blocking(look);
        // A disk that hangs would block it for ever.
        let host = tokio::time::timeout(HOST, host);
        let dead_forwarders = async {
            match forwarders {
                true => self.dns.dead_forwarders().await,
                false => Vec::new(),
            }
        };
        let (links, routers, end, host, dead_forwarders) = tokio::join!(
            self.dhcp.links(probe),
            self.ra.routers(probe),
            self.cluster.certificate_end(),
            host,
            dead_forwarders
        );
        let now = self.cluster.now();
        ExaminedNode {
            name: self.cluster.node_name().to_owned(),
            clock: wall().map(|wall| Clock {
                wall,
                cluster: now.0,
            }),
            certificate_days: end.map(|end| days(now, end)),
            links: self.without_admitted_servers(links),
            ipv6: (!self.options.witness).then(|| NodeIpv6 {
                routers,
                ..NodeIpv6::look(
                    self.dhcp.interfaces(),
                    self.cluster.listen_addresses(),
                    self.dhcp6.status(),
                )
            }),
            dns_problems: self.dns.problems(),
            dns_interfaces_absent: self.dns.absent_interfaces(),
            dead_forwarders,
            dns_updates: self.publisher.status(),
            backups: self.backups.facts(now),
            foreign_caller: self.cluster.foreign_caller().map(|caller| ForeignCaller {
                cluster: caller.cluster.to_string(),
                address: caller.address.to_string(),
            }),
            host: match host {
                Ok(host) => HostFacts {
                    lost_address: self.lost_address(),
                    ..self.with_artifacts(host.unwrap_or_default())
                },
                Err(_) => HostFacts {
                    data_dir: self.data_dir.clone(),
                    data_problems: vec![format!("the disk did not answer within {HOST:?}")],
                    running: true,
                    ..HostFacts::default()
                },
            },
            configuration: serde_json::to_value(&self.options).unwrap_or_default(),
        }
    }

    /// The address that this node has told the cluster, if its host no longer has it.
    fn lost_address(&self) -> Option<std::net::IpAddr> {
        let address = self
            .cluster
            .read(|state| Some(state.member(self.cluster.node_id())?.address))?;
        (!crate::ethernet::is_own_address(address)).then_some(address)
    }

    /// The virtual IPs, as this node sees them.
    pub fn virtual_ips(&self) -> Vec<VirtualIp> {
        self.cluster
            .read(|state| self.dhcp.virtual_ips().status(state))
    }

    /// Which nodes machines reach.
    pub fn reachability(&self) -> &Reachability {
        self.dhcp.virtual_ips().reachability()
    }

    /// Which nodes machines do not reach, and why.
    pub fn reachability_warnings(&self) -> Vec<String> {
        let unreachable = self.reachability().unreachable();
        self.cluster.read(|state| {
            unreachable
                .iter()
                .map(|found| found.describe(state))
                .collect()
        })
    }

    /// Takes the DHCP servers off the list that their subnet has admitted since they were seen.
    fn without_admitted_servers(&self, mut links: Links) -> Links {
        self.cluster.read(|state| {
            links.intruders.retain(|intruder| {
                let subnet = state.subnet(&intruder.subnet);
                subnet.is_some_and(|subnet| !dhcp::foreign::is_expected(subnet, intruder.server))
            });
        });
        links
    }

    /// Takes loaders that are artifacts off the list of missing ones.
    fn with_artifacts(&self, mut host: HostFacts) -> HostFacts {
        self.cluster.read(|state| {
            let is_artifact = |name: &String| names(name).any(|it| state.artifact(it).is_some());
            host.loaders_missing.retain(|name| !is_artifact(name));
        });
        host
    }

    /// The facts about the whole site, as far as this node can get them.
    pub async fn site(&self, probe: bool, forwarders: bool) -> SiteFacts {
        let members = self.cluster.read(|state| {
            let members = state.members();
            members
                .map(|member| (member.id, member.name.clone()))
                .collect::<Vec<_>>()
        });
        let asked = members.into_iter().map(|(id, name)| async move {
            match id == self.cluster.node_id() {
                true => Ok(self.node(probe, forwarders).await),
                false => self
                    .ask(id, probe, forwarders)
                    .await
                    .map_err(|why| Unheard {
                        node: name.clone(),
                        why,
                    }),
            }
        });
        let mut site = muster_raft::aside(|| SiteFacts {
            cluster: Some(self.cluster()),
            access: Access::of(&self.cluster, self.cluster.now()),
            machines: machines(&self.cluster),
            ..SiteFacts::default()
        });
        let (answers, consoles, held_unknown) = tokio::join!(
            futures::future::join_all(asked),
            muster_bmc_service::consoles::problems(&self.cluster),
            self.held_unknown(),
        );
        site.machines.consoles = consoles;
        site.machines.held_unknown = held_unknown;
        for answer in answers {
            match answer {
                Ok(node) => site.nodes.push(node),
                Err(unheard) => site.unheard.push(unheard),
            }
        }
        site
    }

    async fn held_unknown(&self) -> Vec<Mac> {
        let sightings = unknown_machines::gather(&self.cluster).await;
        let now = self.cluster.now();
        self.cluster.read(|state| {
            let held = sightings
                .iter()
                .filter(|sighting| sighting.is_held(state, now));
            held.map(|sighting| sighting.request.mac).collect()
        })
    }

    async fn ask(
        &self,
        node: NodeId,
        probe: bool,
        forwarders: bool,
    ) -> Result<ExaminedNode, String> {
        let answer = peers::ask(&self.cluster, node, &Question::Facts { probe, forwarders }).await;
        let answer = answer.map_err(|error| error.to_string())?;
        serde_json::from_value(answer).map_err(|error| {
            format!("its version has an answer that this one cannot read: {error}")
        })
    }

    /// What all nodes hold in common, as this one has it.
    fn cluster(&self) -> ClusterFacts {
        let status = self.cluster.status();
        let name = |id: NodeId| {
            let node = status.nodes.iter().find(|node| node.id == id);
            node.map(|node| node.name.clone())
        };
        let now = self.cluster.now();
        let (unavailable, doubtful) = faulty(&self.cluster);
        ClusterFacts {
            quorum: status.quorum,
            leader: status.leader.and_then(name),
            members: status
                .nodes
                .iter()
                .map(|node| member(&self.cluster, node))
                .collect(),
            outdated_common: self
                .cluster
                .read(|state| Some(state.outdated_common()?.version.clone())),
            rotating_ca: self.cluster.read(State::is_rotating_ca),
            has_old_keys: self
                .cluster
                .read(|state| state.cluster().is_some_and(|it| it.keyring.len() > 1)),
            is_removed: self.cluster.is_removed(),
            lacks_backup_of_keys: self
                .cluster
                .read(State::key_change_without_backup)
                .is_some(),
            rooms: muster_site::view::rooms(&self.cluster),
            broken_paths: status.broken_paths.clone(),
            blocked: self.cluster.reservation_warnings(),
            minority_dhcp: (!status.quorum).then(|| self.cluster.dhcp_without_quorum().to_owned()),
            slow: status.latency_warnings(),
            unreachable: self.reachability_warnings(),
            subnets: subnets(&self.cluster),
            subnets6: self.cluster.read(|state| ipv6::served(state, TOLD_MAX)),
            unavailable,
            doubtful,
            incomplete: incomplete(&self.cluster),
            alerts: self
                .cluster
                .read(|state| alerts::last(state, now, TOLD_MAX)),
            virtual_ips: self.virtual_ips(),
            new_virtual_ips: self
                .cluster
                .read(|state| self.dhcp.virtual_ips().new_ones(state)),
            without_forwarders: self.cluster.read(super::dns::without_forwarders),
        }
    }
}

fn wall() -> Option<u64> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    u64::try_from(since.as_millis()).ok()
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

fn days(now: Timestamp, end: Timestamp) -> i64 {
    let days = |time: Timestamp| i64::try_from(time.0 / DAY).unwrap_or(i64::MAX);
    days(end).saturating_sub(days(now))
}

fn member(cluster: &Cluster, node: &muster_raft::NodeStatus) -> MemberFacts {
    MemberFacts {
        name: node.name.clone(),
        address: Some(node.address),
        live: node.live,
        voter: node.role == Role::Voter,
        witness: node.witness,
        room: node.room.clone(),
        draining: node.draining,
        lag: node.lag.unwrap_or_default(),
        fault: node.fault.clone(),
        version: node.version.clone(),
        unhealthy: (!node.health.is_healthy()).then(|| Unhealthy {
            state: node.health.state.name().to_owned(),
            reason: node.health.reason.clone(),
        }),
        displaced: !node.live && cluster.is_displaced(node.id),
        sync_ms: node.sync.map(millis),
        round_trips_ms: node
            .round_trips
            .iter()
            .map(|(peer, round_trip)| (peer.clone(), millis(*round_trip)))
            .collect(),
    }
}

fn subnets(cluster: &Cluster) -> Vec<Subnet> {
    let vouched = cluster.vouched_by_all();
    cluster.read(|state| {
        let mut subnets = served(state);
        for lease in state.returned() {
            let name = lease.object.subnet.as_str();
            if let Some(subnet) = subnets.iter_mut().find(|it| it.name == *name) {
                note_returned(subnet, state, &vouched, lease);
            }
        }
        subnets
    })
}

/// Counts an address that was given back, by what keeps it from others.
fn note_returned(
    subnet: &mut Subnet,
    state: &State,
    vouched: &VouchedByAll,
    lease: &StoredRecord<Lease>,
) {
    subnet.returned += 1;
    let name = |node| {
        state
            .member(node)
            .map_or_else(String::new, |it| it.name.clone())
    };
    let removed = state
        .no_reclaim_until()
        .map(|_| "a removed node may still confirm leases from before its removal".to_owned());
    let keepers = vouched.keepers(lease);
    let keepers = keepers.map(|keeper| keeper.why.explain(&name(keeper.node)));
    for why in removed.into_iter().chain(keepers) {
        match subnet.kept.iter_mut().find(|kept| kept.why == why) {
            Some(kept) => kept.count += 1,
            None => subnet.kept.push(Kept { why, count: 1 }),
        }
    }
}

fn served(state: &State) -> Vec<Subnet> {
    let subnets = state.all::<muster_storage::model::Subnet>();
    let served = subnets.filter(|subnet| subnet.mode != SubnetMode::Off);
    served
        .take(TOLD_MAX)
        .map(|subnet| {
            let (taken, pool) = state.pool_usage(&subnet.name);
            let servers = state.members().filter(|member| {
                let mut addresses = member.identifiers.iter();
                addresses.any(|address| subnet.cidr.contains(address))
            });
            Subnet {
                name: subnet.name.clone(),
                pool,
                taken,
                returned: 0,
                kept: Vec::new(),
                servers: servers.map(|member| member.name.clone()).collect(),
                is_point_to_point: subnet.cidr.prefix_len() >= 31,
            }
        })
        .collect()
}

/// Goes through all objects of a kind. There may be many, so it releases the state in between.
fn each(cluster: &Cluster, kind: ObjectKind, mut look: impl FnMut(&State, &Object)) {
    let (order, mut after) = (cluster.read(State::name_order), None::<String>);
    loop {
        let seen = cluster.read(|state| {
            let page = state
                .listed_after(kind, order, after.as_deref())
                .take(LOOK_MAX);
            page.fold((0, None), |(seen, _), record| {
                look(state, &record.object);
                (seen + 1, Some(record.object.key()))
            })
        });
        match seen {
            (LOOK_MAX, Some(last)) => after = Some(last),
            _ => return,
        }
    }
}

fn machines(cluster: &Cluster) -> Machines {
    let mut facts = cluster.read(Machines::of);
    each(cluster, ObjectKind::Machine, |state, object| {
        if let Object::Machine(machine) = object {
            facts.add(state, machine);
        }
    });
    facts
}

/// Names of the loaders from the loader directory that machines, profiles and subnets use.
fn chosen_loaders(cluster: &Cluster) -> BTreeSet<String> {
    let mut chosen = BTreeSet::new();
    for kind in [
        ObjectKind::Machine,
        ObjectKind::Profile,
        ObjectKind::Subnet,
        ObjectKind::Subnet6,
    ] {
        each(cluster, kind, |_, object| {
            let loaders = match object {
                Object::Machine(machine) => &machine.loaders,
                Object::Profile(profile) => &profile.loaders,
                Object::Subnet(subnet) => &subnet.loaders,
                Object::Subnet6(subnet) => &subnet.loaders,
                _ => return,
            };
            let names = loaders.iter().map(|(_, loader)| loader.as_str());
            // A name with a slash is an artifact; if that is missing, the object is unavailable anyway.
            chosen.extend(names.filter(|name| !name.contains('/')).map(str::to_owned));
        });
    }
    chosen
}

/// Objects that cannot be used, and those that are used but look like mistakes.
fn faulty(cluster: &Cluster) -> (Vec<Unavailable>, Vec<Unavailable>) {
    let (mut unavailable, mut doubtful) = (Vec::new(), Vec::new());
    for kind in ObjectKind::ALL {
        each(cluster, kind, |state, object| {
            let of = |problems| Unavailable {
                kind: kind.singular().to_owned(),
                key: object.key(),
                problems,
                lacks_machine: state
                    .missing(object.references())
                    .any(|reference| reference.kind == ObjectKind::Machine),
            };
            let problems = state.problems(object);
            let warnings = prepare::warnings(state, [object]).into_iter();
            // A warning may add advice to a problem, and a problem may add a place to a warning.
            let told = |text: &String| {
                let is_same = |it: &String| text.starts_with(it) || it.ends_with(text);
                problems.iter().any(is_same)
            };
            let others = warnings.map(|it| it.text).filter(|text| !told(text));
            let mut others: Vec<String> = others.collect();
            if let Object::Machine(machine) = object {
                others.extend(muster_site::machine_references::dangling(state, machine));
            }
            if !others.is_empty() && doubtful.len() < TOLD_MAX {
                doubtful.push(of(others));
            }
            // Webhooks that fail have a finding of their own.
            if kind != ObjectKind::Webhook && !problems.is_empty() && unavailable.len() < TOLD_MAX {
                unavailable.push(of(problems));
            }
        });
    }
    (unavailable, doubtful)
}

fn incomplete(cluster: &Cluster) -> Vec<Incomplete> {
    let placement = cluster.placement();
    let owned = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect::<Vec<_>>();
    let mut found = Vec::new();
    each(cluster, ObjectKind::Artifact, |_, object| {
        let Object::Artifact(artifact) = object else {
            return;
        };
        let missing = owned(placement.missing(&artifact.sha256));
        if !missing.is_empty() && found.len() < TOLD_MAX {
            found.push(Incomplete {
                path: artifact.path.clone(),
                missing,
                holders: owned(placement.holders(&artifact.sha256)),
            });
        }
    });
    found
}

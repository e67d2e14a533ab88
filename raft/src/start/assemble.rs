//! Puts the parts of a node together, and starts them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use muster_storage::NodeId;
use muster_storage::blobs::Blobs;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::{OnceCell, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::artifacts::{Artifacts, Uploads};
use crate::cluster::{Cluster, Parts};
use crate::copies::{self, Copies};
use crate::credentials::{self, Credentials};
use crate::disk::DataDisk;
use crate::drain::Drain;
use crate::fork::ForkGuard;
use crate::health::HealthMonitor;
use crate::heartbeat::{Heartbeats, StatusSources};
use crate::host::NodeHost;
use crate::identity::{Files, Identity};
use crate::leadership::{
    Leadership, hand_over_as_witness, leave_with_faulty_disk, step_down_when_stuck,
    succeed_ended_leader, time_elections,
};
use crate::lease_promises::LeasePromises;
use crate::membership::{self, Membership};
use crate::node::{self, Health, HealthState, LocalNode, Minority, PeerStatus, View};
use crate::options::NodeOptions;
use crate::outage::Outages;
use crate::peer::{DialTarget, Links, PeerNetwork};
use crate::peer_server::{self, PeerService};
use crate::proposals::Proposals;
use crate::questions::Questions;
use crate::reads::Reads;
use crate::rollback::Rollback;
use crate::secrets::Secrets;
use crate::status::UnreachableAddresses;
use crate::store::{self, NodeMemory, OpenStores, Raft};
use crate::tls::{
    self, CertificateHolder, NodeKey, PeerCertificate, PeerTrust, Sealers, peer_name,
};
use crate::types::Address;
use crate::{ClusterError, cluster_time, trim};

/// What is needed to put a node together.
#[allow(missing_docs, reason = "public only for tests")]
pub struct Setup {
    pub options: NodeOptions,
    pub host: NodeHost,
    pub config: openraft::Config,
    pub identity: Identity,
    pub engine: OpenStores,
    pub snapshots: PathBuf,
    pub blobs: Blobs,
    pub key: NodeKey,
    /// The stored certificate. A node that has the state makes a new one.
    pub certificate_pem: Option<String>,
    pub ca_pem: String,
    pub sealers: Sealers,
    /// Where peers listen, until the state says so.
    pub bootstrap: Vec<(u64, String)>,
    /// The directory of a node in memory.
    pub scratch: Option<tempfile::TempDir>,
}

/// Puts a node together, and starts its workers. Those that deal with peers are started only with a
/// directory and a listener.
pub async fn assemble(
    setup: Setup,
    outside: Option<(&Files, TcpListener)>,
) -> Result<Cluster, ClusterError> {
    let Setup {
        mut options,
        host,
        config,
        identity,
        engine,
        snapshots,
        blobs,
        key,
        certificate_pem,
        ca_pem,
        sealers,
        bootstrap,
        scratch,
    } = setup;
    std::fs::create_dir_all(&snapshots).map_err(ClusterError::io(format!(
        "cannot create {}",
        snapshots.display()
    )))?;
    let disk = DataDisk::default();
    let (state_machine, log) = {
        let (engine, on) = (engine.0.clone(), host.clone());
        let (dir, no_sync) = (options.data_dir.clone(), options.unsafe_no_sync);
        let disk = disk.clone();
        let opening = move || store::load(&engine, &disk, &on, &dir, snapshots, no_sync);
        let opened = host.blocking(None, move || Ok(opening())).await;
        opened.map_err(ClusterError::io("cannot read the stored data"))??
    };
    let memory = state_machine.memory();
    let log_size = log.size();
    let applied = state_machine.applied();
    let is_rolled_back = log
        .is_rolled_back()
        .map_err(ClusterError::io("cannot read the log"))?;
    let resumes = log.last().is_some() || memory.reach() > 0;
    #[cfg(feature = "test-support")]
    let resumes = resumes && !crate::test_support::Defect::ForgetEarlierLives.is_in(&host);
    check_cluster(&memory, &identity)?;
    options.witness = is_witness(&memory, &identity, &options)?;

    let files = outside.as_ref().map(|(files, _)| *files);
    let secrets = Secrets::new(Arc::clone(&memory), sealers, files);
    let trust = PeerTrust::new(
        identity.cluster_id,
        &ca_pem,
        has_members_key(&memory, &identity),
    )?;
    let names = options.names(identity.cluster_id, identity.node_id);
    let now = memory.now();
    let own = credentials::at_start(&secrets, &names, key, certificate_pem, ca_pem, files, now)?;
    let own =
        own.ok_or_else(|| Files::at(&options.data_dir).bad("node.crt", "the file is missing"))?;
    let holder = CertificateHolder::new(&own)?;

    let (view_sender, view) = watch::channel(Arc::<View>::default());
    let links = Arc::new(Links::new(
        identity.cluster_id,
        (identity.node_id, options.peer_address()),
        tls::peer_client(&holder, &trust)?,
        host,
        lookup(&memory, &view, bootstrap),
    ));
    let raft = Raft::new(
        identity.node_id,
        Arc::new(config),
        PeerNetwork::new(Arc::clone(&links)),
        log.clone(),
        state_machine,
    )
    .await
    .map_err(|error| ClusterError::Corrupt(error.to_string()))?;
    let uploads = Uploads::open(blobs.clone(), options.data_dir.clone())
        .map_err(ClusterError::io("cannot read the unfinished uploads"))?;

    let node = Arc::new(LocalNode {
        id: NodeId(identity.node_id),
        cluster_id: identity.cluster_id,
        options,
        raft,
        log,
        view,
        progress: memory.progress(),
        memory,
        disk,
        links,
        peers: PeerStatus::new(identity.node_id),
        latency: Mutex::default(),
        minority: Minority::default(),
        health: watch::Sender::new(Health::new(
            HealthState::NoQuorum,
            "it has only just started",
        )),
        caught_up: AtomicBool::new(false),
        abstentions: Mutex::default(),
        draining: watch::Sender::new(false),
        removed: OnceLock::new(),
        diverged: watch::Sender::new(None),
        stop: CancellationToken::new(),
        tasks: TaskTracker::new(),
        engine,
        _scratch: scratch,
    });
    let rollback = Rollback::new(&node, is_rolled_back);
    let credentials = Credentials::new(&node, &secrets, files, own, holder, trust)?;
    if let Some(files) = files
        && let Some(why) = copies::ask_former_address(&node).await
    {
        node.shut_down().await;
        files.set_diverged(&why)?;
        return Err(ClusterError::Diverged(why));
    }
    // Follows Raft to its very end, so that a fault is seen also while the node stops.
    node.tasks
        .spawn(node::follow(node.raft.clone(), view_sender));
    let proposals = Proposals::start(&node);
    let reads = Reads::start(&node);
    let leadership = Leadership::new(&node);
    let health = HealthMonitor::new(&node, &rollback);
    let artifacts = Artifacts::new(&node, blobs, uploads);
    let outages = Outages::new(&node, &health.paths, &artifacts);
    let drain = Drain::new(&node, &leadership, &health.paths, &outages);
    let promises = LeasePromises::new(&node, resumes);
    let fork_guard = ForkGuard::new(&node, &drain, applied);
    let pulse = Heartbeats::new(StatusSources {
        node: Arc::clone(&node),
        drain: Arc::clone(&drain),
        artifacts: Arc::clone(&artifacts),
        promises: Arc::clone(&promises),
        health: Arc::clone(&health),
        rollback: Arc::clone(&rollback),
        fork_guard: Arc::clone(&fork_guard),
        trust: credentials.trust.clone(),
    });
    let cluster = Cluster {
        parts: Arc::new(Parts {
            membership: Membership::new(&node, &proposals, &leadership, &secrets, &artifacts),
            questions: Questions::new(&node),
            copies: Copies::new(&node, &proposals),
            unreachable: UnreachableAddresses::default(),
            stopped: OnceCell::new(),
            node,
            proposals,
            reads,
            leadership,
            drain,
            outages,
            secrets,
            credentials,
            artifacts,
            promises,
            pulse,
            health,
            rollback,
            fork_guard,
        }),
    };
    let parts = &cluster.parts;
    let node = &parts.node;
    node.spawn(catch_up(Arc::clone(parts)));
    node.spawn(Arc::clone(&parts.health).run());
    node.spawn(leave_with_faulty_disk(Arc::clone(&parts.leadership)));
    node.spawn(trim::run(Arc::clone(node), log_size));
    if let Some((_, listener)) = outside {
        let tls = Arc::new(parts.credentials.peer_tls()?);
        let service = PeerService::new(&cluster);
        node.spawn(peer_server::serve(
            listener,
            tls,
            service,
            node.stop.clone(),
        ));
        let (disk, dir) = (node.disk.clone(), node.options.data_dir.clone());
        node.spawn(disk.watch_room(node.memory.host().clone(), dir));
        node.spawn(Arc::clone(&parts.credentials).keep_valid());
        node.spawn(Arc::clone(&parts.credentials).follow_rotations());
        meet_peers(&cluster);
    }
    Ok(cluster)
}

/// Starts what a node does among peers.
pub fn meet_peers(cluster: &Cluster) {
    let parts = &cluster.parts;
    let node = &parts.node;
    node.spawn(Arc::clone(&parts.pulse).run());
    node.spawn(time_elections(Arc::clone(node)));
    node.spawn(succeed_ended_leader(Arc::clone(node)));
    node.spawn(step_down_when_stuck(
        Arc::clone(&parts.leadership),
        Arc::clone(&parts.health.paths),
    ));
    if node.options.witness {
        node.spawn(hand_over_as_witness(Arc::clone(&parts.leadership)));
    }
    node.spawn(Arc::clone(&parts.rollback).run(Arc::clone(&parts.reads)));
    node.spawn(membership::follow_state(Arc::clone(&parts.membership)));
    node.spawn(membership::announce(
        Arc::clone(node),
        Arc::clone(&parts.proposals),
        Arc::clone(&parts.credentials),
    ));
    node.spawn(Arc::clone(&parts.promises).unblock_addresses(Arc::clone(&parts.proposals)));
    node.spawn(Arc::clone(&parts.artifacts).keep_up());
}

/// Finds out where a peer listens: by the state, or else by Raft, or else by what the cluster said when
/// this node joined.
fn lookup(
    memory: &Arc<NodeMemory>,
    view: &watch::Receiver<Arc<View>>,
    bootstrap: Vec<(u64, String)>,
) -> impl Fn(u64) -> Option<DialTarget> + Send + Sync + 'static {
    let (memory, view) = (Arc::clone(memory), view.clone());
    let bootstrap: BTreeMap<u64, String> = bootstrap.into_iter().collect();
    move |peer: u64| {
        let recorded = memory.roster(|roster| {
            roster.member(NodeId(peer)).map(|member| DialTarget {
                address: Address::of(member).0,
                key_hash: Some(member.key_hash.0),
            })
        });
        let by_address = |address: &String| DialTarget {
            address: address.clone(),
            key_hash: None,
        };
        recorded
            .or_else(|| view.borrow().nodes.get(&peer).map(by_address))
            .or_else(|| bootstrap.get(&peer).map(by_address))
    }
}

/// Finds out whether a certificate has the recorded key of the member that it names.
fn has_members_key(
    memory: &Arc<NodeMemory>,
    identity: &Identity,
) -> impl Fn(&PeerCertificate) -> bool + Send + Sync + 'static {
    let (memory, cluster) = (Arc::downgrade(memory), identity.cluster_id);
    move |certificate| {
        let named = |memory: Arc<NodeMemory>| {
            memory.roster(|roster| {
                let mut members = roster.members();
                let member = members.find(|member| certificate.is_for(cluster, member.id.0))?;
                Some((peer_name(cluster, member.id.0), member.key_hash.0))
            })
        };
        let member = memory.upgrade().and_then(named);
        member.is_some_and(|(name, key)| certificate.has_key(&name, key))
    }
}

fn check_cluster(memory: &NodeMemory, identity: &Identity) -> Result<(), ClusterError> {
    let stored = memory.read(|state| state.cluster().map(|cluster| cluster.id));
    match stored {
        Some(stored) if stored != identity.cluster_id => Err(ClusterError::Corrupt(format!(
            "node.json names cluster {}, but the data belongs to cluster {stored}",
            identity.cluster_id
        ))),
        _ => Ok(()),
    }
}

/// A member stays what it has joined as. A server may have the last copy of a file, and a witness no room for any.
fn is_witness(
    memory: &NodeMemory,
    identity: &Identity,
    options: &NodeOptions,
) -> Result<bool, ClusterError> {
    let recorded = memory.read(|state| Some(state.member(NodeId(identity.node_id))?.witness));
    if options.witness && recorded == Some(false) {
        return Err(ClusterError::Config(
            "this node is a member, and not a witness; leave out --witness (MUSTER_WITNESS), or remove the node and \
             join again with an empty data directory"
                .into(),
        ));
    }
    Ok(recorded.unwrap_or(options.witness))
}

/// Between two looks whether a peer has said what the time is.
const HEARING: Duration = Duration::from_millis(50);

/// Notes when this node has caught up with the leader, and knows the time.
async fn catch_up(parts: Arc<Parts>) {
    let node = &parts.node;
    while let Err(error) = parts.reads.barrier().await {
        if matches!(error, ClusterError::Stopped(_)) {
            return;
        }
        // A full queue refuses without waiting. A loop that never waits could not be cancelled by a stop.
        if matches!(error, ClusterError::Overloaded) {
            tokio::time::sleep(HEARING).await;
        }
    }
    let clock = node.memory.clock();
    clock.caught_up();
    // The leader finds out the time, and the others hear it from nodes that know it.
    while clock.now().is_none() && node.check_running().is_ok() {
        if node.view().leads_quorum(node.id.0) {
            cluster_time::stamp(node).await;
        } else {
            tokio::time::sleep(HEARING).await;
        }
    }
    node.caught_up.store(true, Ordering::Release);
    parts.health.refresh();
    tracing::info!("caught up with the cluster");
}

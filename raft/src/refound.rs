//! Turns the data of a lost cluster into a new cluster, with the same state and certificate
//! authority, another id, and one member. Nodes of the old cluster do not belong to it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use muster_storage::command::Refounding;
use muster_storage::engine::Engine;
use muster_storage::journal::Origin;
use muster_storage::model::{Member, Sha256};
use muster_storage::state::PendingAction;
use muster_storage::{
    Actor, Command, CommandEntry, NodeId, Proposal, Rejection, RequestId, Revision, State,
    Timestamp, schema,
};
use prost::Message;
use uuid::Uuid;

use crate::ClusterError;
use crate::host::NodeHost;
use crate::identity::{Files, Identity};
use crate::keyring::Keyring;
use crate::store::{OpenStores, Snapshot, claim, note};
use crate::tls::{Authority, CertificateNames, NodeKey, Sealer};
use crate::types::{Address, LogId, Membership, StoredMembership, Vote};
use crate::wire::proto;

/// Term of the entry that makes the new cluster.
const TERM: u64 = 1;

/// Rows written at a time.
const ROWS: usize = 4096;

/// A new cluster in a directory.
#[derive(Clone, Debug)]
pub struct Refounded {
    /// Its id.
    pub cluster_id: Uuid,
    /// Its one member.
    pub node_id: NodeId,
    /// Revision of its first entry.
    pub revision: Revision,
    /// The passwords of the old cluster, and what it had pending that can erase machines. They wait for a person.
    pub pending: Vec<PendingAction>,
    /// The zones that no longer adopt the names of another DHCP server.
    pub ended_adoptions: Vec<String>,
}

/// Who is to be the one member. It tells its present address itself when it is started.
pub struct NewMember(Member);

impl NewMember {
    /// A node of which nothing is known but its name.
    pub fn named(name: &str) -> Self {
        Self(Member {
            id: NodeId::default(),
            name: name.to_owned(),
            address: IpAddr::V4(Ipv4Addr::LOCALHOST),
            peer_port: 0,
            api_port: 0,
            boot_port: 0,
            version: String::new(),
            min_schema: schema::OLDEST,
            max_schema: schema::CURRENT,
            key_hash: Sha256([0; 32]),
            identifiers: Vec::new(),
            macs: Vec::new(),
            addresses6: Vec::new(),
            witness: false,
            room: None,
        })
    }

    /// A node that was a member. A witness becomes a server, because the new cluster has no other.
    pub fn like(member: &Member) -> Self {
        Self(Member {
            witness: false,
            min_schema: schema::OLDEST,
            max_schema: schema::CURRENT,
            ..member.clone()
        })
    }
}

/// Why a new cluster is made.
pub enum Occasion {
    /// The old one is lost, perhaps with its last writes. The new one is paused, and begins with these commands.
    Loss(Vec<Command>),
    /// The old one is too old for this version. No write is lost, so nothing is paused.
    Migration,
}

/// Writes all rows of a state into `dir`, which has none.
pub fn write_rows(dir: &Path, state: &State) -> Result<(), ClusterError> {
    let doing = || ClusterError::io(format!("cannot write to {}", dir.display()));
    let rows = state.rows();
    let rows = rows.map_err(|error| ClusterError::Corrupt(error.to_string()))?;
    let OpenStores(engine) = &OpenStores(Engine::open(dir).map_err(doing())?);
    for part in rows.chunks(ROWS) {
        engine.rows.write(part, &[]).map_err(doing())?;
    }
    engine.rows.sync().map_err(doing())
}

/// Writes a new cluster into `dir`, which has only the rows of `state`: that state, whose last entry is `last`, and the
/// authority, whose key `keyring` opens.
pub fn refound(
    dir: &Path,
    mut state: State,
    last: u64,
    keyring: &Sealer,
    NewMember(member): NewMember,
    mut occasion: Occasion,
) -> Result<Refounded, ClusterError> {
    let corrupt = |what: String| ClusterError::Corrupt(what);
    let cluster = state.cluster().cloned();
    let cluster =
        cluster.ok_or_else(|| corrupt("the state does not belong to a cluster".to_owned()))?;
    let authority = Authority::open(&cluster, keyring)?;
    let (cluster_id, sealer, key) = (Uuid::new_v4(), Sealer::generate(), NodeKey::generate()?);
    let index = last.saturating_add(Refounding::SKIPPED_ENTRIES);
    // No node runs that could check this name. It is the best that the audit record can get.
    let login = ["SUDO_USER", "LOGNAME"]
        .into_iter()
        .find_map(|name| std::env::var(name).ok());
    let origin = Origin {
        node: member.name.clone(),
        login,
        ..Origin::default()
    };
    let refounding = Refounding {
        cluster_id,
        ca_key_sealed: authority.sealed_key(&sealer, cluster_id)?,
        next_ca_key_sealed: Authority::open_next(&cluster, keyring)?
            .map(|next| next.sealed_key(&sealer, cluster_id))
            .transpose()?,
        keyring: Keyring::open(&cluster, keyring)?
            .of_cluster(cluster_id)
            .sealed(&sealer)?,
        member: Member {
            key_hash: key.hash(),
            ..member
        },
    };
    let ended_adoptions = end_adoptions(&state, &mut occasion);
    let member = apply(&mut state, index, origin, refounding, occasion)?;
    let files = Files::open(dir)?;
    let identity = Identity {
        cluster_id,
        node_id: member.id.0,
        complete: true,
        has_log: true,
    };
    write_stores(dir, &mut state, (TERM, index), &identity, &member)?;
    let names = CertificateNames {
        cluster: cluster_id,
        node: member.id.0,
        name: &member.name,
        address: member.address,
        others: &[],
    };
    files.set_sealers(&sealer.into())?;
    files.set_node_key(&key.pem())?;
    let now = Timestamp(NodeHost::Real.wall());
    files.set_node_certificate(&authority.sign(&names, &key.0, now)?.pem)?;
    files.set_ca_pem(&cluster.trusted_pem())?;
    // Last: without it the directory is no node's.
    files.set_identity(&identity)?;
    Ok(Refounded {
        cluster_id,
        node_id: member.id,
        revision: state.revision(),
        pending: state.pending_after_restore(),
        ended_adoptions,
    })
}

/// Puts [`State::ends_of_adoption`] before the other commands of a loss. Returns the names of the zones.
fn end_adoptions(state: &State, occasion: &mut Occasion) -> Vec<String> {
    let Occasion::Loss(commands) = occasion else {
        return Vec::new();
    };
    let (zones, writes): (Vec<String>, Vec<Command>) = state.ends_of_adoption().unzip();
    if !writes.is_empty() {
        commands.insert(0, Command::Many(writes));
    }
    zones
}

/// Makes the state a new cluster's. Returns its member as it is recorded.
fn apply(
    state: &mut State,
    index: u64,
    origin: Origin,
    refounding: Refounding,
    occasion: Occasion,
) -> Result<Member, ClusterError> {
    let revision = Revision::new(index, 0);
    let at = Timestamp(NodeHost::Real.wall().saturating_add(state.time_set_back()));
    let refused = |rejection: Rejection| ClusterError::Refused(rejection.to_string());
    match occasion {
        Occasion::Migration => {
            state
                .refound_migrated(revision, at, origin, refounding)
                .map_err(refused)?;
        }
        Occasion::Loss(mut commands) => {
            state.suspend_passwords();
            commands.push(Command::Refound(Box::new(refounding)));
            let proposals = commands.into_iter().map(|command| Proposal {
                origin: Some(Box::new(origin.clone())),
                ..Proposal::new(
                    RequestId(Uuid::new_v4()),
                    Actor("node:recovery".to_owned()),
                    command,
                )
            });
            let proposals = proposals.collect();
            for (outcome, _) in state.apply(revision, &CommandEntry { at, proposals }) {
                outcome.result.map_err(refused)?;
            }
        }
    }
    let member = state.members().next().cloned();
    member.ok_or_else(|| ClusterError::Corrupt("the new cluster has no member".to_owned()))
}

/// Log, rows and snapshot as they are when everything through `index` has been applied and purged,
/// and the member votes alone.
pub fn write_stores(
    dir: &Path,
    state: &mut State,
    (term, index): (u64, u64),
    identity: &Identity,
    member: &Member,
) -> Result<(), ClusterError> {
    let doing = || ClusterError::io(format!("cannot write to {}", dir.display()));
    let id = LogId::from(proto::LogId {
        term,
        node: identity.node_id,
        index,
    });
    let voters = vec![BTreeSet::from([identity.node_id])];
    let nodes = BTreeMap::from([(identity.node_id, Address::of(member))]);
    let membership = Membership::new(voters, nodes).map_err(|error| {
        ClusterError::Corrupt(format!("cannot write the new membership: {error}"))
    })?;
    let membership = StoredMembership::new(Some(id), membership);
    let applied = proto::LogId::from(&id).encode_to_vec();

    let OpenStores(engine) = &OpenStores(Engine::open(dir).map_err(doing())?);
    let changed = state
        .take_rows()
        .map_err(|error| ClusterError::Corrupt(error.to_string()))?;
    let notes = [
        (note::APPLIED, applied.clone()),
        (
            note::MEMBERSHIP,
            proto::StoredMembership::from(&membership).encode_to_vec(),
        ),
        (note::DIGEST, state.digest().0.to_vec()),
    ];
    let write = || -> std::io::Result<()> {
        engine.rows.write(&changed, &notes)?;
        engine.rows.sync()?;
        // A node that joins is given the snapshot: the log has nothing for it.
        Snapshot::build(&*engine.rows, &dir.join("snapshots"))?;
        claim(&*engine.log, &identity.mark(), false)?;
        let vote = proto::Vote::from(&Vote::new_committed(term, identity.node_id));
        engine.log.set_note(note::VOTE, &vote.encode_to_vec())?;
        engine.log.set_note(note::COMMITTED, &applied)?;
        engine.log.purge(index, (note::PURGED, &applied))?;
        engine.log.sync()
    };
    write().map_err(doing())
}

//! The last resort after a majority was lost for good: one survivor goes on alone, as a new
//! cluster.
//!
//! What it does not have is lost, even if it was acknowledged. The other nodes can never take part
//! again with their old data, because this is another cluster now.

mod owner;

use std::path::{Path, PathBuf};

use muster_storage::model::Member;
use muster_storage::{Revision, State, Timestamp};
use uuid::Uuid;

use crate::identity::{Files, Identity};
use crate::refound::{NewMember, Occasion, Refounded, refound, write_rows};
use crate::store::{Inspection, Unapplied};
use crate::tls::{KeySuccession, NodeKey, RecoveryClaim};
use crate::wire::proto::Recovery;
use crate::{ClusterError, recoveries, swap};
pub use owner::OwnerKeeper;

/// A stopped node that is to go on alone.
pub struct Survivor {
    files: Files,
    identity: Identity,
    inspection: Inspection,
    state: State,
    refused: Vec<String>,
    member: Member,
    /// Dropped last, when the stores are closed.
    _owner: OwnerKeeper,
}

/// What a survivor has. Everything after that is lost.
#[derive(Clone, Debug)]
pub struct Loss {
    /// Its cluster.
    pub cluster_id: Uuid,
    /// Its name.
    pub node_name: String,
    /// Term and index of its last log entry.
    pub last: (u64, u64),
    /// Revision of the last write in it.
    pub revision: Revision,
    /// When that write was made.
    pub at: Timestamp,
    /// The members that are given up.
    pub given_up: Vec<Member>,
    /// The writes of an older schema that only its log has, and that the present rules refuse.
    pub refused: Vec<String>,
    /// Whether it still has its key, with which it can make those members stop.
    pub can_stop_others: bool,
    /// Whether it is a witness, and so has no artifacts.
    pub is_witness: bool,
}

impl Survivor {
    /// Opens the directory of a stopped node. Nothing is changed yet.
    pub fn open(dir: &Path) -> Result<Self, ClusterError> {
        if !dir.is_dir() {
            return Err(ClusterError::NoCluster(dir.to_owned()));
        }
        let owner = OwnerKeeper::new(dir);
        let files = Files::open(dir)?;
        resume_swap(dir)?;
        let identity = files.identity()?.filter(|identity| identity.complete);
        let identity = identity.ok_or_else(|| ClusterError::NoCluster(dir.to_owned()))?;
        let inspection = Inspection::open_in_place(dir)?;
        let Unapplied { state, refused, .. } = inspection.apply_unapplied()?;
        let own = state.member(muster_storage::NodeId(identity.node_id));
        let member = own.cloned().ok_or_else(|| {
            ClusterError::Refused(
                "by its own data, this node is not a member of the cluster; recover from another node or a backup"
                    .to_owned(),
            )
        })?;
        Ok(Self {
            files,
            identity,
            inspection,
            state,
            refused,
            member,
            _owner: owner,
        })
    }

    /// What would be lost.
    pub fn loss(&self) -> Result<Loss, ClusterError> {
        let others = self.state.members();
        let others = others.filter(|member| member.id != self.member.id);
        Ok(Loss {
            cluster_id: self.identity.cluster_id,
            node_name: self.member.name.clone(),
            last: self.inspection.last()?,
            revision: self.state.revision(),
            at: self.state.time(),
            given_up: others.cloned().collect(),
            refused: self.refused.clone(),
            can_stop_others: node_key(&self.files).is_some(),
            is_witness: self.member.witness,
        })
    }

    /// Makes the directory a new cluster of this node alone. The old data is put aside below it, in
    /// the directory that is returned.
    ///
    /// # Errors
    /// When the disk fails: the node then does not start before this was done again.
    pub fn recover(self) -> Result<(Refounded, PathBuf), ClusterError> {
        let (_, last) = self.inspection.last()?;
        let (files, identity, occasion) = (&self.files, &self.identity, Occasion::Loss(Vec::new()));
        let refounded =
            prepare_new_cluster(files, identity, &self.member, self.state, last, occasion)?;
        drop(self.inspection);
        let aside = format!("before-recovery-{}", identity.cluster_id);
        Ok((refounded, swap::commit(files.dir(), &aside)?))
    }
}

/// Prepares, for [`swap::commit`], a new cluster of one member of an old one. `last` is the last entry of its state.
pub fn prepare_new_cluster(
    files: &Files,
    identity: &Identity,
    member: &Member,
    state: State,
    last: u64,
    occasion: Occasion,
) -> Result<Refounded, ClusterError> {
    let dir = files.dir();
    let cluster = state
        .cluster()
        .ok_or_else(|| ClusterError::NoCluster(dir.to_owned()))?;
    let keyring = files.sealers()?.opening(cluster)?;
    let refounded = swap::prepare(dir, |prepared| {
        write_rows(prepared, &state)?;
        refound(
            prepared,
            state,
            last,
            &keyring,
            NewMember::like(member),
            occasion,
        )
    })?;
    if let Some(key) = node_key(files) {
        store_proof(files, identity, &key, refounded.cluster_id)?;
    }
    Ok(refounded)
}

/// None if the key is lost. That must not prevent the recovery.
fn node_key(files: &Files) -> Option<NodeKey> {
    NodeKey::from_pem(&files.node_key().ok()??).ok()
}

/// Signs, with the key of the old member, that it was recovered into a new cluster.
fn store_proof(
    files: &Files,
    old: &Identity,
    key: &NodeKey,
    new_cluster: Uuid,
) -> Result<(), ClusterError> {
    let succession = files
        .succession()
        .and_then(|text| KeySuccession::parse(&text, key.hash().0));
    let claim = RecoveryClaim {
        cluster: old.cluster_id,
        member: old.node_id,
    };
    let recovery = Recovery {
        old_cluster: old.cluster_id.to_string(),
        proof: Some(claim.sign(key, &succession.unwrap_or_default())?),
        signer: Some(claim.delegate(key, new_cluster)?),
    };
    recoveries::store(files, &recovery)
}

/// Lets a node start again that has stopped for a recovered cluster. Returns that cluster, which it ignores from now on.
pub fn reinstate(dir: &Path) -> Result<Uuid, ClusterError> {
    let files = Files::at(dir);
    files
        .identity()?
        .ok_or_else(|| ClusterError::NoCluster(dir.to_owned()))?;
    let mut successor = match (files.successor()?, files.diverged()?) {
        (Some(successor), Some(reason)) if successor.reason == reason => successor,
        (_, Some(reason)) => return Err(ClusterError::Diverged(reason)),
        (Some(successor), None) if successor.is_overruled => return Ok(successor.cluster),
        (_, None) => {
            return Err(ClusterError::Refused(
                "this node has not stopped for a recovered cluster, so nothing was changed"
                    .to_owned(),
            ));
        }
    };
    let _owner = OwnerKeeper::new(dir);
    successor.is_overruled = true;
    files.set_successor(&successor)?;
    files.clear_diverged()?;
    Ok(successor.cluster)
}

/// Goes on where a swap was interrupted.
fn resume_swap(dir: &Path) -> Result<(), ClusterError> {
    let Some(aside) = Files::interrupted_recovery(dir)? else {
        return Ok(());
    };
    swap::finish(dir, &aside)?;
    Err(ClusterError::Refused(
        "the interrupted recovery is complete now; start the node".to_owned(),
    ))
}

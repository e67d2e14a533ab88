//! The last resort after a majority was lost for good: one survivor goes on alone, as a new
//! cluster.
//!
//! What it does not have is lost, even if it was acknowledged. The other nodes can never take part
//! again with their old data, because this is another cluster now.

mod owner;

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use muster_storage::model::Member;
use muster_storage::{Revision, State, Timestamp};
use uuid::Uuid;

use crate::identity::{Files, Identity, RECOVERED};
use crate::refound::{NewMember, Refounded, refound, write_rows};
use crate::store::Inspection;
use crate::tls::{KeySuccession, NodeKey, RecoveryClaim};
use crate::wire::proto::Recovery;
use crate::{Error, recoveries};
use owner::OwnerKeeper;

/// The files and directories of a node, in the order in which they are moved aside. Without the
/// first one, the directory does not belong to a node any more.
pub const PARTS: [&str; 9] = [
    "node.json",
    "log",
    "state",
    "snapshots",
    "keyring",
    "node.key",
    "node.crt",
    "succession",
    "diverged",
];

/// A stopped node that is to go on alone.
pub struct Survivor {
    files: Files,
    identity: Identity,
    inspection: Inspection,
    state: State,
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
    /// Whether it still has its key, with which it can make those members stop.
    pub can_stop_others: bool,
    /// Whether it is a witness, and so has no artifacts.
    pub is_witness: bool,
}

impl Survivor {
    /// Opens the directory of a stopped node. Nothing is changed yet.
    pub fn open(dir: &Path) -> Result<Self, Error> {
        if !dir.is_dir() {
            return Err(Error::NoCluster(dir.to_owned()));
        }
        let owner = OwnerKeeper::new(dir);
        let files = Files::open(dir)?;
        resume_swap(dir)?;
        let identity = files.identity()?.filter(|identity| identity.complete);
        let identity = identity.ok_or_else(|| Error::NoCluster(dir.to_owned()))?;
        let inspection = Inspection::open_in_place(dir)?;
        let state = inspection.replay(|_, _| Ok::<_, Error>(()))?;
        let own = state.member(muster_storage::NodeId(identity.node_id));
        let member = own.cloned().ok_or_else(|| {
            Error::Refused(
                "by its own data, this node is not a member of the cluster; recover from another node or a backup"
                    .to_owned(),
            )
        })?;
        Ok(Self {
            files,
            identity,
            inspection,
            state,
            member,
            _owner: owner,
        })
    }

    /// What would be lost.
    pub fn loss(&self) -> Result<Loss, Error> {
        let others = self.state.members();
        let others = others.filter(|member| member.id != self.member.id);
        Ok(Loss {
            cluster_id: self.identity.cluster_id,
            node_name: self.member.name.clone(),
            last: self.inspection.last()?,
            revision: self.state.revision(),
            at: self.state.time(),
            given_up: others.cloned().collect(),
            can_stop_others: self.key().is_some(),
            is_witness: self.member.witness,
        })
    }

    /// None if the key is lost. That must not prevent the recovery.
    fn key(&self) -> Option<NodeKey> {
        NodeKey::from_pem(&self.files.node_key().ok()??).ok()
    }

    /// Makes the directory a new cluster of this node alone. The old data is put aside below it, in
    /// the directory that is returned.
    ///
    /// # Errors
    /// When the disk fails: the node then does not start before this was done again.
    pub fn recover(self) -> Result<(Refounded, PathBuf), Error> {
        let dir = self.files.dir().to_owned();
        let (_, last) = self.inspection.last()?;
        let cluster = self
            .state
            .cluster()
            .ok_or_else(|| Error::NoCluster(dir.clone()))?;
        let keyring = self.files.sealers()?.opening(cluster)?;
        let prepared = dir.join(RECOVERED);
        let doing = || Error::io(format!("cannot prepare {}", prepared.display()));
        if prepared.exists() {
            fs::remove_dir_all(&prepared).map_err(doing())?;
        }
        let key = self.key();
        let member = NewMember::like(&self.member);
        write_rows(&prepared, &self.state)?;
        let refounded = refound(&prepared, self.state, last, &keyring, member, Vec::new())?;
        if let Some(key) = key {
            store_proof(&self.files, &self.identity, &key, refounded.cluster_id)?;
        }
        drop(self.inspection);
        let aside = format!("before-recovery-{}", self.identity.cluster_id);
        // From here on, no node can start in this directory until the recovery is complete.
        Files::open(&prepared)?.set_aside(&aside)?;
        let aside = dir.join(aside);
        swap(&dir, &aside)?;
        Ok((refounded, aside))
    }
}

/// Signs, with the key of the old member, that it was recovered into a new cluster.
fn store_proof(
    files: &Files,
    old: &Identity,
    key: &NodeKey,
    new_cluster: Uuid,
) -> Result<(), Error> {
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
pub fn reinstate(dir: &Path) -> Result<Uuid, Error> {
    let files = Files::at(dir);
    files
        .identity()?
        .ok_or_else(|| Error::NoCluster(dir.to_owned()))?;
    let mut successor = match (files.successor()?, files.diverged()?) {
        (Some(successor), Some(reason)) if successor.reason == reason => successor,
        (_, Some(reason)) => return Err(Error::Diverged(reason)),
        (Some(successor), None) if successor.is_overruled => return Ok(successor.cluster),
        (_, None) => {
            return Err(Error::Refused(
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
fn resume_swap(dir: &Path) -> Result<(), Error> {
    let Some(aside) = Files::interrupted_recovery(dir)? else {
        return Ok(());
    };
    swap(dir, &dir.join(aside))?;
    Err(Error::Refused(
        "the interrupted recovery is complete now; start the node".to_owned(),
    ))
}

/// Puts the old parts aside and the prepared ones in their place. Done again, it goes on where it
/// was interrupted: what is still prepared has not been put in place.
fn swap(dir: &Path, aside: &Path) -> Result<(), Error> {
    let prepared = dir.join(RECOVERED);
    let swap = || -> io::Result<()> {
        fs::create_dir_all(aside)?;
        for part in PARTS {
            let old = dir.join(part);
            if old.exists() && (prepared.join(part).exists() || part == "diverged") {
                fs::rename(&old, aside.join(part))?;
                sync(dir)?;
            }
        }
        sync(aside)?;
        for part in PARTS.iter().rev() {
            let new = prepared.join(part);
            if new.exists() {
                fs::rename(&new, dir.join(part))?;
                sync(dir)?;
            }
        }
        fs::remove_dir_all(&prepared)?;
        sync(dir)
    };
    swap().map_err(Error::io(format!(
        "cannot move {} into place",
        prepared.display()
    )))
}

fn sync(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

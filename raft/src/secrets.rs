//! The cluster's secrets: its keyring and its certificate authority. They are replicated sealed, and
//! each member holds the key that opens them.

use std::sync::Arc;

use muster_storage::NodeId;
use muster_storage::state::ClusterIdentity;
use parking_lot::Mutex;

use crate::ClusterError;
use crate::identity::Files;
use crate::keyring::Keyring;
use crate::store::NodeMemory;
use crate::tls::{Authority, Sealer, Sealers};

/// Opens the secrets of the cluster that this node is in.
pub struct Secrets {
    memory: Arc<NodeMemory>,
    sealers: Mutex<Sealers>,
    /// Absent in memory. It is locked while the keys change, so that readers need not wait for the disk.
    files: Mutex<Option<Files>>,
    /// The keyring that was opened last, and the cluster record that it was in. Most writes need it, and
    /// it hardly ever changes.
    opened: Mutex<Option<Arc<(ClusterIdentity, Keyring)>>>,
}

impl Secrets {
    /// Those that `sealers` open.
    pub fn new(memory: Arc<NodeMemory>, sealers: Sealers, files: Option<&Files>) -> Arc<Self> {
        Arc::new(Self {
            memory,
            sealers: Mutex::new(sealers),
            files: Mutex::new(files.cloned()),
            opened: Mutex::default(),
        })
    }

    /// The cluster record, as it is now.
    pub fn identity(&self) -> Result<ClusterIdentity, ClusterError> {
        let cluster = self.memory.read(|state| state.cluster().cloned());
        cluster.ok_or_else(|| ClusterError::Refused("this node has no cluster yet".to_owned()))
    }

    /// The same, once the state has this member. A node that has just joined replays the past, with its old keys.
    pub fn identity_for(&self, member: NodeId) -> Option<ClusterIdentity> {
        self.memory
            .read(|state| state.member(member).and(state.cluster()).cloned())
    }

    /// The members' key that opens a cluster record.
    pub fn sealer(&self, cluster: &ClusterIdentity) -> Result<Sealer, ClusterError> {
        self.sealers.lock().opening(cluster)
    }

    /// Changes the members' keys, on disk first. `change` returns None to leave them.
    pub fn change_sealers(
        &self,
        change: impl FnOnce(&Sealers) -> Option<Sealers>,
    ) -> Result<bool, ClusterError> {
        let files = self.files.lock();
        let Some(changed) = change(&self.sealers.lock()) else {
            return Ok(false);
        };
        if let Some(files) = &*files {
            files.set_sealers(&changed)?;
        }
        *self.sealers.lock() = changed;
        Ok(true)
    }

    /// The certificate authority that signs; absent before this member has the state and the key that opens it.
    pub fn authority(&self, member: NodeId) -> Result<Option<Authority>, ClusterError> {
        let Some(cluster) = self.identity_for(member) else {
            return Ok(None);
        };
        match self.sealer(&cluster) {
            Ok(sealer) => Authority::open(&cluster, &sealer).map(Some),
            Err(ClusterError::NotYet(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The keyring.
    pub fn keyring(&self) -> Result<Keyring, ClusterError> {
        let last = self.opened.lock().clone();
        if let Some((cluster, keyring)) = last.as_deref()
            && self.memory.read(|state| state.cluster() == Some(cluster))
        {
            return Ok(keyring.clone());
        }
        let cluster = self.identity()?;
        let keyring = Keyring::open(&cluster, &self.sealer(&cluster)?)?;
        *self.opened.lock() = Some(Arc::new((cluster, keyring.clone())));
        Ok(keyring)
    }
}

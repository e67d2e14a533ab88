//! The cluster's secrets: its keyring and its certificate authority. They are replicated sealed, and
//! each member holds the key that opens them.

use std::sync::Arc;

use muster_storage::model::SealedKey;
use muster_storage::{Timestamp, state};
use parking_lot::Mutex;

use crate::Error;
use crate::keyring::Keyring;
use crate::store::Memory;
use crate::tls::{Authority, Certificate, Names, NodeKey, Sealer};

/// Opens the secrets of the cluster that this node is in.
pub struct Secrets {
    memory: Arc<Memory>,
    sealer: Sealer,
    /// The keyring that was opened last, and the cluster record that it was in. Most writes need it, and
    /// it hardly ever changes.
    opened: Mutex<Option<Arc<(state::ClusterIdentity, Keyring)>>>,
}

impl Secrets {
    /// Those that `sealer` opens.
    pub fn new(memory: Arc<Memory>, sealer: Sealer) -> Arc<Self> {
        Arc::new(Self {
            memory,
            sealer,
            opened: Mutex::default(),
        })
    }

    /// The key that members hold.
    pub fn sealer(&self) -> &Sealer {
        &self.sealer
    }

    /// The certificate authority; absent before this node has the state.
    pub fn authority(&self) -> Result<Option<Authority>, Error> {
        let cluster = self.memory.read(|state| state.cluster().cloned());
        let authority = cluster.map(|cluster| Authority::open(&cluster, &self.sealer));
        authority.transpose()
    }

    /// A certificate for a node's key, name and address; absent before this node has the state.
    pub fn certify(
        &self,
        names: &Names<'_>,
        key: &NodeKey,
        now: Timestamp,
    ) -> Result<Option<Certificate>, Error> {
        let certificate = self
            .authority()?
            .map(|authority| authority.sign(names, &key.0, now));
        certificate.transpose()
    }

    /// The keyring.
    pub fn keyring(&self) -> Result<Keyring, Error> {
        let last = self.opened.lock().clone();
        if let Some((cluster, keyring)) = last.as_deref()
            && self.memory.read(|state| state.cluster() == Some(cluster))
        {
            return Ok(keyring.clone());
        }
        let cluster = self.memory.read(|state| state.cluster().cloned());
        let cluster =
            cluster.ok_or_else(|| Error::Refused("this node has no cluster yet".to_owned()))?;
        let keyring = Keyring::open(&cluster, &self.sealer)?;
        *self.opened.lock() = Some(Arc::new((cluster, keyring.clone())));
        Ok(keyring)
    }

    /// A new key for the keyring, sealed for replication.
    pub fn next_key(&self) -> Result<SealedKey, Error> {
        self.keyring()?.next_key(&self.sealer)
    }
}

//! How the members' key reaches all members, and how a node follows a rotation of the CA (ADR 49).
//!
//! The members' key never enters the log. It travels only between nodes that have shown the key of their member record.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muster_storage::state::ClusterIdentity;
use muster_storage::{NodeId, Revision};

use super::Credentials;
use crate::ClusterError;
use crate::peer::PeerClient;
use crate::requests;
use crate::tls::{Authority, Sealer, Sealers};
use crate::wire::proto;

/// Between two looks whether the keys in the state have changed.
const LOOK: Duration = Duration::from_millis(100);
/// Until what has failed is tried again.
const RETRY: Duration = Duration::from_millis(500);
/// How long a node may take to apply a revision, or to send the members' key.
const PATIENCE: Duration = Duration::from_secs(3);

impl Credentials {
    /// Has all live members store a new key. Fails unless a quorum has it, because the secrets would be lost with it.
    pub async fn distribute(&self, generation: u32, sealer: &Sealer) -> Result<(), ClusterError> {
        let key = proto::MembersKey {
            generation,
            key: sealer.key().to_vec().into(),
        };
        let store = async |member: NodeId| {
            let key = &key;
            let ask = |mut peer: PeerClient| async move { peer.store_key(key.clone()).await };
            let here = async { self.store_key(key) };
            let stored = requests::send(&self.node, member, "", here, ask).await;
            (member, stored)
        };
        let (mut holders, mut problems) = (BTreeSet::new(), Vec::new());
        for (member, stored) in join_all(self.node.members().into_iter().map(store)).await {
            match stored {
                Ok(()) => drop(holders.insert(member.0)),
                Err(error) => problems.push(error.to_string()),
            }
        }
        if !self.node.view().is_quorum(|voter| holders.contains(&voter)) {
            return Err(ClusterError::NotYet(format!(
                "fewer than a quorum of nodes have stored the new keyring, so the old one stays: {}",
                problems.join("; ")
            )));
        }
        Ok(())
    }

    /// Stores a key that a member is about to put into use.
    pub fn store_key(&self, offered: &proto::MembersKey) -> Result<(), ClusterError> {
        let sealer = sealer_in(offered)?;
        let add = |known: &Sealers| {
            (!known.is_full()).then(|| known.clone().with(offered.generation, sealer))
        };
        if !self.secrets.change_sealers(add)? {
            return Err(ClusterError::Refused(format!(
                "the file `keyring` of node {} has too many keys of rotations that have failed",
                self.node.options.node_name
            )));
        }
        Ok(())
    }

    /// The key that is in use in this node's state. A newer one is never given out: this node may not know yet that the
    /// caller was removed before that key was made.
    pub fn key_in_use(&self) -> Result<proto::MembersKey, ClusterError> {
        let cluster = self.secrets.identity()?;
        Ok(proto::MembersKey {
            generation: cluster.keyring_generation,
            key: self.secrets.sealer(&cluster)?.key().to_vec().into(),
        })
    }

    /// Follows the keys in the state. Runs as long as the node.
    pub async fn follow_rotations(self: Arc<Self>) {
        let (mut followed, mut told) = (None, None);
        loop {
            let cluster = self.secrets.identity_for(self.node.id);
            if cluster == followed {
                tokio::time::sleep(LOOK).await;
                continue;
            }
            match self.follow_keys().await.map_err(|error| error.to_string()) {
                Ok(()) => (followed, told) = (cluster, None),
                Err(error) => {
                    if told.as_ref() != Some(&error) {
                        tracing::warn!(
                            error,
                            "this node does not use the cluster's present keys yet"
                        );
                    }
                    told = Some(error);
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
    }

    /// Has a member, this one or another, follow the keys as of a revision. Succeeds if it has done so.
    pub async fn request_sync(
        &self,
        member: NodeId,
        revision: Revision,
    ) -> Result<(), ClusterError> {
        let request = proto::SyncKeysRequest {
            revision: revision.0,
        };
        let ask = |mut peer: PeerClient| async move { peer.sync_keys(request).await };
        requests::send(&self.node, member, "", self.sync(revision), ask).await
    }

    /// Waits for a revision, and then follows the keys.
    pub async fn sync(&self, revision: Revision) -> Result<(), ClusterError> {
        let applied = self.node.wait_applied(revision.log_index());
        let patience = PATIENCE + self.node.latency().for_read();
        let is_applied = tokio::time::timeout(patience, applied).await == Ok(true);
        let synced = match is_applied {
            true => self.follow_keys().await,
            false => Err(ClusterError::NotYet("it is catching up".into())),
        };
        let name = &self.node.options.node_name;
        synced.map_err(|error| ClusterError::NotYet(format!("node `{name}` is not ready: {error}")))
    }

    /// Trusts the CAs of the state, gets the members' key, and shows a certificate of the CA that signs.
    async fn follow_keys(&self) -> Result<(), ClusterError> {
        // Of two callers, the one with the older state must not come last.
        let _alone = self.following.lock().await;
        let Some(cluster) = self.secrets.identity_for(self.node.id) else {
            return Ok(());
        };
        let trusted = cluster.trusted_pem();
        if self.trust.pem() != trusted {
            if let Some(files) = &self.files {
                files.set_ca_pem(&trusted)?;
            }
            tracing::info!("the CAs that this node trusts have changed");
        }
        self.trust.set(&trusted, &cluster.ca_succession)?;
        let sealer = match self.secrets.sealer(&cluster) {
            Ok(sealer) => sealer,
            Err(missing) => self.fetch_key(&cluster).await?.ok_or(missing)?,
        };
        Authority::open_next(&cluster, &sealer)?;
        self.secrets
            .change_sealers(|known| known.pruned(cluster.keyring_generation))?;
        self.renew_if_due(self.node.memory.now()).await
    }

    /// Asks the live peers for the key that opens a cluster record, and stores it.
    async fn fetch_key(&self, cluster: &ClusterIdentity) -> Result<Option<Sealer>, ClusterError> {
        let live = self.node.peers.live().borrow().clone();
        for peer in live {
            let Some(sealer) = self.ask_for_key(peer).await else {
                continue;
            };
            if Authority::open_key(cluster, &sealer).is_ok() {
                let generation = cluster.keyring_generation;
                let add = |known: &Sealers| Some(known.clone().with(generation, sealer.clone()));
                self.secrets.change_sealers(add)?;
                tracing::info!(peer, "got the cluster's new keyring");
                return Ok(Some(sealer));
            }
        }
        Ok(None)
    }

    async fn ask_for_key(&self, peer: u64) -> Option<Sealer> {
        let mut link = self.node.links.to(peer).ok()?.fast;
        let call = link.get_key(proto::GetKeyRequest {});
        let answer = tokio::time::timeout(PATIENCE, call).await.ok()?.ok()?;
        sealer_in(answer.get_ref()).ok()
    }
}

fn sealer_in(message: &proto::MembersKey) -> Result<Sealer, ClusterError> {
    let key = message.key.as_ref().try_into();
    key.map(Sealer::new)
        .map_err(|_| ClusterError::Refused("the key has the wrong length".into()))
}

//! Founding a cluster: its secrets, and the entry that makes it one.

use std::collections::BTreeMap;
use std::time::Duration;

use muster_storage::command::Founding;
use muster_storage::{Command, NodeId, Timestamp};
use tokio::net::TcpListener;
use uuid::Uuid;

use super::resume;
use crate::ClusterError;
use crate::cluster::Cluster;
use crate::host::NodeHost;
use crate::identity::{Files, Identity};
use crate::keyring::Keyring;
use crate::options::NodeOptions;
use crate::tls::{Authority, NodeKey, Sealer};
use crate::types::Address;

/// Until a founder leads itself.
const FOUNDING: Duration = Duration::from_secs(30);

/// A new cluster's secrets.
#[allow(missing_docs, reason = "public only for tests")]
pub struct NewCluster {
    pub authority: Authority,
    pub sealer: Sealer,
    pub keyring: Keyring,
    pub key: NodeKey,
    pub certificate_pem: String,
}

impl NewCluster {
    /// Secrets that no other cluster has.
    pub fn generate(cluster: Uuid, options: &NodeOptions) -> Result<Self, ClusterError> {
        let authority = Authority::generate(cluster)?;
        let key = NodeKey::generate()?;
        let names = options.names(cluster, 1);
        let now = Timestamp(NodeHost::Real.wall());
        Ok(Self {
            certificate_pem: authority.sign(&names, &key.0, now)?.pem,
            sealer: Sealer::generate(),
            keyring: Keyring::generate(cluster),
            authority,
            key,
        })
    }
}

/// See [`crate::Start::Found`].
pub async fn found(
    options: NodeOptions,
    files: &Files,
    admin_password_hash: String,
    listener: TcpListener,
) -> Result<Cluster, ClusterError> {
    files.clear_unfinished()?;
    let mut identity = Identity {
        cluster_id: Uuid::new_v4(),
        node_id: 1,
        complete: false,
        has_log: false,
    };
    let new = NewCluster::generate(identity.cluster_id, &options)?;
    files.set_identity(&identity)?;
    files.set_sealers(&new.sealer.clone().into())?;
    files.set_node_key(&new.key.pem())?;
    files.set_node_certificate(&new.certificate_pem)?;
    files.set_ca_pem(new.authority.pem())?;
    let founding = founding(&new, identity.cluster_id, admin_password_hash, &options)?;
    let cluster = resume(options, files, identity, Vec::new(), listener).await?;
    let unless_founded = StopOnDrop(Some(cluster.clone()));
    let founded = match propose_founding(&cluster, founding).await {
        Ok(()) => {
            identity.complete = true;
            identity.has_log = true;
            files.set_identity(&identity)
        }
        Err(error) => Err(error),
    };
    unless_founded.disarm();
    match founded {
        Ok(()) => Ok(cluster),
        Err(error) => {
            cluster.stop().await;
            Err(error)
        }
    }
}

/// What the first entry says.
pub fn founding(
    new: &NewCluster,
    cluster_id: Uuid,
    admin_password_hash: String,
    options: &NodeOptions,
) -> Result<Founding, ClusterError> {
    Ok(Founding {
        cluster_id,
        ca_pem: new.authority.pem().to_owned(),
        ca_key_sealed: new.authority.sealed_key(&new.sealer, cluster_id)?,
        keyring: new.keyring.sealed(&new.sealer)?,
        admin_password_hash,
        member: options.member(NodeId(1), new.key.hash()),
    })
}

/// Makes a node that has just been put together a cluster of one.
pub async fn propose_founding(cluster: &Cluster, founding: Founding) -> Result<(), ClusterError> {
    let node = &cluster.parts.node;
    let address = Address::of(&founding.member);
    node.raft
        .initialize(BTreeMap::from([(node.id.0, address)]))
        .await
        .map_err(|error| ClusterError::Stopped(error.to_string()))?;
    let mut view = node.view.clone();
    let leading = view.wait_for(|view| view.leading);
    match tokio::time::timeout(FOUNDING, leading).await {
        Ok(Ok(_)) => {}
        _ => {
            return Err(ClusterError::Stopped(
                "the first node was not elected as leader".into(),
            ));
        }
    }
    let command = Command::Found(Box::new(founding));
    let founded = cluster.parts.proposals.command(node.actor(), command);
    founded
        .await?
        .result
        .map(drop)
        .map_err(|rejection| ClusterError::Refused(rejection.to_string()))
}

/// Stops a node whose start was given up.
struct StopOnDrop(Option<Cluster>);

impl StopOnDrop {
    fn disarm(mut self) {
        self.0 = None;
    }
}

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        if let Some(cluster) = &self.0 {
            cluster.parts.node.abandon();
        }
    }
}

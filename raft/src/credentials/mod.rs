//! A node's key and certificate, and how they are renewed.
//!
//! Every member can decrypt the key of the certificate authority, so a node makes its own
//! certificates: at each start, and long before one expires. On request it makes a new key as well.
//! The old key signs for the new one, so all peers accept the new key at once, even before they
//! have applied the member record with it. See ADR 10.

mod rotation;
mod site;

pub use crate::tls::is_peer_name;
pub use site::site_names;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use muster_storage::model::Sha256;
use muster_storage::{NodeId, State, Timestamp};
use rustls::ServerConfig;
use tokio::sync::{Mutex, watch};

use crate::ClusterError;
use crate::identity::Files;
use crate::node::LocalNode;
use crate::peer::PeerClient;
use crate::requests;
use crate::secrets::Secrets;
use crate::tls::{
    Authority, Certificate, CertificateHolder, CertificateNames, Credential, KeySuccession, LIFE,
    NodeKey, PeerTrust, api_server, peer_name, peer_server,
};
use crate::wire::proto;
use site::{ToClients, other_addresses};

/// How long to wait until this node has applied the record with the new key. This is less than the
/// time for which the caller waits.
const NOTED: Duration = Duration::from_secs(8);
/// Between two looks whether the certificate ends soon.
const LOOK: Duration = Duration::from_secs(10);

const NOT_LIVE: &str = "; try again when it is back";

/// What a node that starts identifies itself with: its key, and a new certificate if the node has the
/// state, or else the stored one. Absent when there is neither.
pub fn at_start(
    secrets: &Secrets,
    names: &CertificateNames<'_>,
    key: NodeKey,
    stored: Option<String>,
    ca_pem: String,
    files: Option<&Files>,
    now: Timestamp,
) -> Result<Option<Credential>, ClusterError> {
    let authority = secrets.authority(NodeId(names.node))?;
    let sign = |authority: &Authority| authority.sign(names, &key.0, now);
    let fresh = authority.as_ref().map(sign).transpose()?;
    let ca_succession = authority.as_ref().map(|it| it.succession().clone());
    let ca_pem = authority.map_or(ca_pem, |authority| authority.pem().to_owned());
    if let (Some(files), Some(fresh)) = (files, &fresh) {
        files.set_node_certificate(&fresh.pem)?;
    }
    let stored = stored.map(|pem| Certificate { pem, until: None });
    let succession = files.map(|files| stored_succession(files, &key));
    Ok(fresh.or(stored).map(|certificate| Credential {
        succession: succession.unwrap_or_default(),
        ca_succession: ca_succession.unwrap_or_default(),
        certificate,
        key,
        ca_pem,
    }))
}

/// How this node's key follows from earlier ones, as far as that is known.
fn stored_succession(files: &Files, key: &NodeKey) -> KeySuccession {
    let stored = files.succession();
    let parsed = stored.and_then(|text| KeySuccession::parse(&text, key.hash().0));
    parsed.unwrap_or_else(|error| {
        // Peers that expect the present key do not ask for it.
        tracing::warn!(%error, "cannot read how this node's key follows from earlier ones");
        KeySuccession::default()
    })
}

/// This node's key and certificate.
pub struct Credentials {
    node: Arc<LocalNode>,
    secrets: Arc<Secrets>,
    /// Absent in memory.
    files: Option<Files>,
    /// What this node accepts from its peers.
    pub trust: PeerTrust,
    /// Held while the node follows a change of the cluster's keys.
    following: Mutex<()>,
    /// The present key and certificate.
    pub own: Mutex<Credential>,
    /// The other addresses of this node when its certificate was last renewed.
    certified: Mutex<Vec<IpAddr>>,
    /// What new connections show.
    pub holder: Arc<CertificateHolder>,
    key_hash: watch::Sender<Sha256>,
    api_tls: Arc<ServerConfig>,
}

impl Credentials {
    /// Keeps a credential that `holder` shows already.
    pub fn new(
        node: &Arc<LocalNode>,
        secrets: &Arc<Secrets>,
        files: Option<&Files>,
        own: Credential,
        holder: Arc<CertificateHolder>,
        trust: PeerTrust,
    ) -> Result<Arc<Self>, ClusterError> {
        note_end(own.certificate.until);
        Ok(Arc::new(Self {
            node: Arc::clone(node),
            secrets: Arc::clone(secrets),
            files: files.cloned(),
            trust,
            following: Mutex::default(),
            api_tls: Arc::new(api_server(ToClients::new(node, secrets, &holder))?),
            holder,
            key_hash: watch::Sender::new(own.key.hash()),
            own: Mutex::new(own),
            certified: Mutex::default(),
        }))
    }

    /// The server side of the API's TLS.
    pub fn api_tls(&self) -> &Arc<ServerConfig> {
        &self.api_tls
    }

    /// The server side of the TLS between peers.
    pub fn peer_tls(&self) -> Result<ServerConfig, ClusterError> {
        peer_server(&self.holder, &self.trust)
    }

    /// Hash of the present public key.
    pub fn key_hash(&self) -> Sha256 {
        *self.key_hash.borrow()
    }

    /// When the present certificate ends; absent when this process did not make it.
    pub async fn end(&self) -> Option<Timestamp> {
        self.own.lock().await.certificate.until
    }

    /// Hears of new keys.
    pub fn key_changes(&self) -> watch::Receiver<Sha256> {
        self.key_hash.subscribe()
    }

    /// Makes a new certificate well before the present one ends, and when the addresses of the node have changed.
    /// Runs as long as the node.
    pub async fn keep_valid(self: Arc<Self>) {
        loop {
            let now = self.node.memory.now();
            if let Err(error) = self.renew_if_due(now).await {
                tracing::warn!(%error, "cannot renew this node's certificate");
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Renews the certificate if it ends soon, is of a former CA, or names other addresses than this node has.
    pub async fn renew_if_due(&self, now: Timestamp) -> Result<(), ClusterError> {
        let mut own = self.own.lock().await;
        let cluster = self.secrets.identity_for(self.node.id);
        let has_present_ca = cluster.is_none_or(|cluster| cluster.ca_pem == own.ca_pem);
        let mut certified = self.certified.lock().await;
        let others = other_addresses(&self.node);
        if !is_due(own.certificate.until, now) && *certified == others && has_present_ca {
            return Ok(());
        }
        // A node without the state cannot make a certificate, and keeps the one that it got when it joined.
        let Some((certificate, authority)) = self.certify(&own.key, now)? else {
            return Ok(());
        };
        if let Some(files) = &self.files {
            files.set_node_certificate(&certificate.pem)?;
        }
        tracing::info!(until = ?certificate.until.map(|until| until.to_string()), "renewed the certificate");
        note_end(certificate.until);
        (own.certificate, own.ca_pem) = (certificate, authority.pem().to_owned());
        own.ca_succession = authority.succession().clone();
        *certified = others;
        self.holder.renew(&own)
    }

    /// A certificate for a key of this node, and the CA that has issued it; absent before this node has the state.
    fn certify(
        &self,
        key: &NodeKey,
        now: Timestamp,
    ) -> Result<Option<(Certificate, Authority)>, ClusterError> {
        let node = &self.node;
        let names = CertificateNames {
            others: &other_addresses(node),
            ..node.options.names(node.cluster_id, node.id.0)
        };
        let Some(authority) = self.secrets.authority(node.id)? else {
            return Ok(None);
        };
        Ok(Some((authority.sign(&names, &key.0, now)?, authority)))
    }

    /// Has a node, this one or another, take a new key.
    pub async fn request(&self, to: NodeId) -> Result<(), ClusterError> {
        let ask = |mut peer: PeerClient| async move { peer.renew(proto::RenewRequest {}).await };
        requests::send(&self.node, to, NOT_LIVE, self.carry_out(), ask).await
    }

    /// Has all nodes take new keys, one after the other.
    pub async fn request_all(&self) -> Result<(), ClusterError> {
        let node = &self.node;
        let members: Vec<(NodeId, String)> = node.memory.read(|state| {
            let members = state.members();
            members
                .map(|member| (member.id, member.name.clone()))
                .collect()
        });
        let live = |id: NodeId| id == node.id || node.peers.is_live(id.0);
        if let Some((_, name)) = members.iter().find(|(id, _)| !live(*id)) {
            return Err(ClusterError::Refused(format!(
                "node `{name}` is not live, and no certificate was renewed; bring it back first, or name the nodes \
                 to renew"
            )));
        }
        for (id, _) in members {
            self.request(id).await?;
        }
        Ok(())
    }

    /// Answers a peer that wants this node to take a new key.
    pub async fn serve(&self) -> proto::ActionReply {
        requests::reply(self.carry_out()).await
    }

    /// Takes a new key, and waits until the record of this node has it.
    async fn carry_out(&self) -> Result<(), ClusterError> {
        let node = &self.node;
        node.check_running()?;
        if !node.has_quorum() {
            return Err(ClusterError::NoLeader);
        }
        let key = self.take_new_key().await?;
        let mut progress = node.progress.clone();
        let recorded = progress.wait_for(|_| {
            let own = |state: &State| state.member(node.id).map(|own| own.key_hash);
            node.memory.read(own) == Some(key)
        });
        match tokio::time::timeout(NOTED, recorded).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(ClusterError::NotYet(
                "the node has its new key, but the cluster has not stored it yet; it will do so as soon as it can write"
                    .into(),
            )),
        }
    }

    /// Starts to use a new key. The signature of the old key is stored first, then the new key. After a
    /// crash the node has either key, and its peers accept both.
    async fn take_new_key(&self) -> Result<Sha256, ClusterError> {
        let mut own = self.own.lock().await;
        let key = NodeKey::generate()?;
        let name = peer_name(self.node.cluster_id, self.node.id.0);
        let succession = own.succession.extend(&name, &own.key, &key)?;
        let (certificate, authority) =
            self.certify(&key, self.node.memory.now())?.ok_or_else(|| {
                ClusterError::Refused(
                    "this node has no data from the cluster yet, so it cannot create a certificate"
                        .into(),
                )
            })?;
        if let Some(files) = &self.files {
            files.set_succession(&succession.text())?;
            files.set_node_key(&key.pem())?;
            files.set_node_certificate(&certificate.pem)?;
        }
        note_end(certificate.until);
        let hash = key.hash();
        *own = Credential {
            key,
            certificate,
            succession,
            ca_pem: authority.pem().to_owned(),
            ca_succession: authority.succession().clone(),
        };
        self.holder.replace(&own)?;
        self.key_hash.send_replace(hash);
        tracing::info!("this node has a new key");
        Ok(hash)
    }
}

fn note_end(until: Option<Timestamp>) {
    if let Some(until) = until {
        metrics::gauge!("muster_raft_certificate_expiry_timestamp_seconds")
            .set((until.0 / 1000) as f64);
    }
}

/// Whether a certificate has less than a third of its life left, or it is not known when it expires.
pub fn is_due(until: Option<Timestamp>, now: Timestamp) -> bool {
    until.is_none_or(|until| until.0 < now.0.saturating_add(LIFE / 3))
}

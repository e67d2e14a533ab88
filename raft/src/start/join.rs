//! How a new node joins a cluster. What the cluster answers is in `membership/admission.rs`.

use std::time::Duration;

use backon::BackoffBuilder as _;
use muster_storage::schema;
use tonic::Status;

use crate::identity::{Files, Identity};
use crate::options::NodeOptions;
use crate::peer::join_channel;
use crate::tls::{self, NodeKey, Request, Sealer, Sealers, Token};
use crate::wire::proto;
use crate::wire::proto::peer_client::PeerClient;
use crate::{ClusterError, recoveries};

/// Between two rounds of asking.
const PAUSE_MAX: Duration = Duration::from_secs(3);

/// What a node knows when it has joined.
pub struct Admission {
    /// Who this node is.
    pub identity: Identity,
    /// The other members, with their addresses.
    pub members: Vec<(u64, String)>,
}

/// Joins through one of `peers`. Tries them until one lets this node join, and gives up only when
/// the token is refused.
pub async fn join(
    files: &Files,
    options: &NodeOptions,
    peers: &[String],
    token: &str,
) -> Result<Admission, ClusterError> {
    let token: Token = token.parse()?;
    let key = match files.node_key()? {
        Some(pem) => NodeKey::from_pem(&pem)?,
        None => {
            let key = NodeKey::generate()?;
            files.set_node_key(&key.pem())?;
            key
        }
    };
    let request = proto::JoinRequest {
        secret: token.secret.to_vec().into(),
        name: options.node_name.clone(),
        address: options.advertise.to_string(),
        peer_port: options.peer_port.into(),
        api_port: options.api_port.into(),
        boot_port: options.boot_port.into(),
        version: options.version.clone(),
        witness: options.witness,
        // An older leader may send entries for which this node has no rules, so it must refuse. Others know better.
        min_schema: schema::CURRENT.into(),
        max_schema: schema::CURRENT.into(),
        csr: Request::make(&key.0)?.into(),
    };
    let mut pauses = backon::ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(100))
        .with_max_delay(PAUSE_MAX)
        .without_max_times()
        .build();
    loop {
        for peer in peers {
            match ask(peer, &token, request.clone()).await {
                Ok(reply) => return settle(files, &token, reply),
                Err(ClusterError::TokenRefused) => return Err(ClusterError::TokenRefused),
                // The reason may go away, for example when an old node with the same name is removed.
                Err(error @ (ClusterError::NotAdmitted(_) | ClusterError::NotPeerPort(_))) => {
                    tracing::error!(%peer, %error, "cannot join the cluster")
                }
                Err(error) => {
                    tracing::info!(%peer, %error, "cannot join the cluster through this peer yet")
                }
            }
        }
        tokio::time::sleep(pauses.next().unwrap_or(PAUSE_MAX)).await;
    }
}

async fn ask(
    peer: &str,
    token: &Token,
    request: proto::JoinRequest,
) -> Result<proto::JoinReply, ClusterError> {
    let version = request.version.clone();
    let channel = join_channel(peer, tls::join_client(token.pin)?).await?;
    let call = PeerClient::new(channel);
    let mut call = call.max_decoding_message_size(16 << 20);
    let reply = tokio::time::timeout(Duration::from_secs(15), call.join(request)).await;
    let status = |status: Status| {
        if is_plain_http(&status) {
            return ClusterError::NotPeerPort(peer.to_owned());
        }
        ClusterError::Io {
            doing: format!("cannot join through {peer}"),
            source: std::io::Error::other(status.message().to_owned()),
        }
    };
    let reply = reply
        .map_err(|_| ClusterError::Timeout)?
        .map_err(status)?
        .into_inner();
    if reply.token_refused {
        Err(ClusterError::TokenRefused)
    } else if reply.problem.is_empty() {
        Ok(reply)
    } else if reply.leader_max_schema < schema::CURRENT.into() {
        // An older leader refuses each such node, with advice that does not fit.
        Err(ClusterError::NotAdmitted(format!(
            "a node of {version} can join only when the leader has this version too; upgrade the other nodes first, or \
             join with their version"
        )))
    } else {
        Err(ClusterError::NotAdmitted(reply.problem))
    }
}

/// Whether an answer has come that is not gRPC. The API has a certificate of the cluster too.
fn is_plain_http(status: &Status) -> bool {
    let content_type = status.metadata().get("content-type");
    content_type.is_some_and(|it| !it.as_encoded_bytes().starts_with(b"application/grpc"))
}

fn settle(
    files: &Files,
    token: &Token,
    reply: proto::JoinReply,
) -> Result<Admission, ClusterError> {
    let bad = |what: &str| {
        ClusterError::NotAdmitted(format!("{what} in the cluster's answer is not valid"))
    };
    if tls::pin(&reply.ca_pem)? != token.pin {
        return Err(bad("the authority"));
    }
    let key: [u8; 32] = reply.keyring[..]
        .try_into()
        .map_err(|_| bad("the keyring"))?;
    let identity = Identity {
        cluster_id: reply.cluster.parse().map_err(|_| bad("the cluster"))?,
        node_id: reply.node,
        complete: true,
        has_log: false,
    };
    files.set_sealers(&Sealers::of(reply.keyring_generation, Sealer::new(key)))?;
    files.set_ca_pem(&reply.ca_pem)?;
    files.set_node_certificate(&reply.certificate_pem)?;
    for recovery in &reply.recoveries {
        recoveries::store(files, recovery)?;
    }
    files.set_identity(&identity)?;
    let members = reply.members.into_iter();
    Ok(Admission {
        identity,
        members: members.map(|node| (node.id, node.address)).collect(),
    })
}

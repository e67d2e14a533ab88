//! How a new node is let in: join tokens, and what the leader answers. What the new node does is in
//! `start/join.rs`.

use std::time::Duration;

use muster_storage::model::{JoinToken, Member, Sha256};
use muster_storage::{Actor, Command, Effect, NodeId, Rejection, State, schema};
use tonic::Status;

use super::Membership;
use crate::proposals::Author;
use crate::tls::{Authority, CertificateNames, Request, Token};
use crate::types::Address;
use crate::wire::proto;
use crate::{ClusterError, recoveries};

impl Membership {
    /// Makes a join token that lets nodes in for `ttl`. They trust the authority whose certificate has
    /// the hash `pin`.
    pub async fn join_token(
        &self,
        pin: [u8; 32],
        ttl: Duration,
        author: Author,
    ) -> Result<String, ClusterError> {
        let token = Token::generate(pin);
        let command = Command::AddJoinToken(JoinToken {
            hash: Token::hash(&token.secret),
            expires_at: self.node.memory.now().plus_secs(ttl.as_secs()),
            made_by: None,
        });
        match self.proposals.command(author, command).await?.result {
            Ok(_) => Ok(token.to_string()),
            Err(rejection) => Err(ClusterError::Refused(rejection.to_string())),
        }
    }

    /// Lets a new node in, or asks the leader to.
    pub async fn admit(&self, request: proto::JoinRequest) -> Result<proto::JoinReply, Status> {
        let node = &self.node;
        let unavailable = |error: ClusterError| Status::unavailable(error.to_string());
        node.check_running().map_err(unavailable)?;
        let view = node.view();
        if view.leads_quorum(node.id.0) {
            return match self.admit_as_leader(request).await {
                Ok(reply) => Ok(reply),
                Err(ClusterError::TokenRefused) => Ok(proto::JoinReply {
                    token_refused: true,
                    ..Default::default()
                }),
                Err(ClusterError::NotAdmitted(problem)) => Ok(proto::JoinReply {
                    problem,
                    leader_max_schema: schema::CURRENT.into(),
                    ..Default::default()
                }),
                Err(error) => Err(unavailable(error)),
            };
        }
        match view.leader {
            Some(leader) if leader != node.id.0 => {
                let mut fast = node.links.to(leader).map_err(unavailable)?.fast;
                fast.join(request).await.map(tonic::Response::into_inner)
            }
            _ => Err(Status::unavailable(
                "the cluster has no leader at the moment",
            )),
        }
    }

    async fn admit_as_leader(
        &self,
        request: proto::JoinRequest,
    ) -> Result<proto::JoinReply, ClusterError> {
        let (node, secrets) = (&self.node, &self.secrets);
        let hash = Token::hash(&request.secret);
        // Cheap refusal before anything is written; `apply` decides.
        node.memory.read(|state| check_token(state, &hash))?;
        let csr = Request::parse(&request.csr)?;
        let member = member_of(&request, csr.key_hash())?;
        // A joiner whose answer was lost asks again with the same key.
        let known = node.memory.read(|state| {
            state
                .member_named(&member.name)
                .filter(|known| known.key_hash == member.key_hash)
                .map(|known| known.id)
        });
        let id = match known {
            // The node had a log and may have lost it, so it must not vote again under its old number.
            Some(id) if node.view().all_voters().contains(&id.0) => {
                return Err(ClusterError::NotAdmitted(format!(
                    "node {} has been in the cluster with this key before; remove it with `muster cluster remove \
                     {}`, move its data directory aside and join again",
                    id.0, member.name
                )));
            }
            Some(id) => {
                self.update_member(id, &member).await?;
                id
            }
            None => self.add_member(member.clone(), hash).await?,
        };
        self.wake.notify_one();
        let cluster = secrets.identity()?;
        let sealer = secrets.sealer(&cluster)?;
        let authority = Authority::open(&cluster, &sealer)?;
        let names = CertificateNames {
            cluster: node.cluster_id,
            node: id.0,
            name: &member.name,
            address: member.address,
            others: &[],
        };
        let certificate = authority.sign_request(&names, &csr, node.memory.now())?;
        Ok(proto::JoinReply {
            node: id.0,
            cluster: node.cluster_id.to_string(),
            ca_pem: cluster.trusted_pem(),
            certificate_pem: certificate.pem,
            keyring: sealer.key().to_vec().into(),
            keyring_generation: cluster.keyring_generation,
            recoveries: recoveries::all(node).await,
            members: node.memory.read(|state| {
                state
                    .members()
                    .map(|member| proto::Node {
                        id: member.id.0,
                        address: Address::of(member).0,
                    })
                    .collect()
            }),
            ..Default::default()
        })
    }

    /// A joiner that asks again may have a new address. The cluster has to use that one.
    async fn update_member(&self, id: NodeId, member: &Member) -> Result<(), ClusterError> {
        let known = self.node.memory.read(|state| state.member(id).cloned());
        let Some(known) = known else {
            return Ok(());
        };
        let now = Member {
            id,
            identifiers: known.identifiers.clone(),
            macs: known.macs.clone(),
            addresses6: known.addresses6.clone(),
            room: known.room.clone(),
            ..member.clone()
        };
        if now == known {
            return Ok(());
        }
        let command = Command::UpdateMember(Box::new(now));
        let outcome = self.proposals.command(author(member), command).await?;
        match outcome.result {
            Ok(_) => Ok(()),
            Err(rejection) => Err(ClusterError::NotAdmitted(rejection.to_string())),
        }
    }

    async fn add_member(&self, member: Member, token: Sha256) -> Result<NodeId, ClusterError> {
        let author = author(&member);
        let command = Command::AddMember {
            member: Box::new(member),
            token: Some(token),
        };
        match self.proposals.command(author, command).await?.result {
            Ok(Effect::Member(id)) => Ok(id),
            Ok(_) => Err(ClusterError::NotAdmitted(
                "the cluster did not give this node a number".into(),
            )),
            Err(Rejection::TokenRefused) => Err(ClusterError::TokenRefused),
            Err(rejection) => Err(ClusterError::NotAdmitted(rejection.to_string())),
        }
    }
}

/// What a new node changes is written in its name.
fn author(member: &Member) -> Actor {
    Actor(format!("node:{}", member.name))
}

fn check_token(state: &State, hash: &Sha256) -> Result<(), ClusterError> {
    state
        .join_token(hash)
        .filter(|token| token.expires_at > state.time())
        .map(drop)
        .ok_or(ClusterError::TokenRefused)
}

fn member_of(request: &proto::JoinRequest, key_hash: Sha256) -> Result<Member, ClusterError> {
    let bad =
        |what: &str| ClusterError::NotAdmitted(format!("{what} of the joining node is not valid"));
    let port = |port: u32, what: &str| u16::try_from(port).map_err(|_| bad(what));
    let number = |number: u32| u16::try_from(number).map_err(|_| bad("the schema"));
    if request.name.is_empty() || request.name.len() > 253 || !request.name.is_ascii() {
        return Err(bad("the name"));
    }
    let max_schema = number(request.max_schema)?;
    // A node asks with its newest schema as the oldest, so that an older leader refuses it: `start/join.rs`.
    let min_schema = match max_schema {
        schema::CURRENT => schema::OLDEST,
        _ => number(request.min_schema)?,
    };
    Ok(Member {
        id: NodeId::default(),
        name: request.name.clone(),
        address: request.address.parse().map_err(|_| bad("the address"))?,
        peer_port: port(request.peer_port, "the peer port")?,
        api_port: port(request.api_port, "the API port")?,
        boot_port: port(request.boot_port, "the boot port")?,
        version: request.version.clone(),
        min_schema,
        max_schema,
        key_hash,
        identifiers: Vec::new(),
        macs: Vec::new(),
        addresses6: Vec::new(),
        witness: request.witness,
        room: None,
    })
}

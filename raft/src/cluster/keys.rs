//! The keys of the cluster's secrets, and how they and the CA are replaced (ADR 49).

use futures::future::join_all;
use muster_storage::command::KeyCommand;
use muster_storage::model::Sha256;
use muster_storage::state::ClusterIdentity;
use muster_storage::{Command, NodeId, Revision, State};

use super::Cluster;
use crate::ClusterError;
use crate::keyring::Keyring;
use crate::proposals::Author;
use crate::tls::{Authority, Sealer};

impl Cluster {
    /// The keys of the cluster's secrets.
    pub fn keyring(&self) -> Result<Keyring, ClusterError> {
        self.parts.secrets.keyring()
    }

    /// Adds a key to the cluster's keyring, which seals everything from now on. Returns its number.
    ///
    /// The members' key is replaced with it, so a node that was removed cannot open the new key.
    pub async fn add_key(&self, author: impl Into<Author>) -> Result<u32, ClusterError> {
        // A node that was removed a moment ago must get nothing.
        self.parts.reads.barrier().await?;
        let cluster = self.parts.secrets.identity()?;
        let sealer = self.parts.secrets.sealer(&cluster)?;
        let keyring = Keyring::open(&cluster, &sealer)?.with_new_key();
        let command = self.replacement(&cluster, &sealer, &keyring).await?;
        self.change_keys(author.into(), command.into()).await?;
        keyring.newest_id()
    }

    /// Gives the members a new key, and returns the command that puts it into use.
    async fn replacement(
        &self,
        cluster: &ClusterIdentity,
        old: &Sealer,
        keyring: &Keyring,
    ) -> Result<KeyCommand, ClusterError> {
        let (new, generation) = (
            Sealer::generate(),
            cluster.keyring_generation.saturating_add(1),
        );
        let reseal = |authority: Authority| authority.sealed_key(&new, cluster.id);
        let command = KeyCommand::ReplaceKeyring {
            generation,
            trusted_sha256: Sha256::of(cluster.trusted_pem().as_bytes()),
            ca_key_sealed: reseal(Authority::open(cluster, old)?)?,
            next_ca_key_sealed: Authority::open_next(cluster, old)?
                .map(reseal)
                .transpose()?,
            keyring: keyring.sealed(&new)?,
        };
        self.parts.credentials.distribute(generation, &new).await?;
        Ok(command)
    }

    /// Replaces the keyring, and then adds a second CA. Does nothing if there is one already.
    pub async fn begin_ca_rotation(&self, author: Author) -> Result<(), ClusterError> {
        self.parts.reads.barrier().await?;
        let secrets = &self.parts.secrets;
        if secrets.identity()?.next_ca.is_some() {
            return Ok(());
        }
        self.add_key(author.clone()).await?;
        let cluster = secrets.identity()?;
        let sealer = secrets.sealer(&cluster)?;
        let next = Authority::open(&cluster, &sealer)?.generate_successor(cluster.id)?;
        let command = KeyCommand::BeginCaRotation {
            generation: cluster.keyring_generation,
            pem: next.pem().to_owned(),
            key_sealed: next.sealed_key(&sealer, cluster.id)?,
            succession: next.succession().text(),
        };
        self.change_keys(author, command.into()).await
    }

    /// Makes the second CA the only one, if it has this digest. The live nodes then show certificates of it.
    pub async fn finish_ca_rotation(
        &self,
        ca_sha256: Sha256,
        author: Author,
    ) -> Result<(), ClusterError> {
        let command = KeyCommand::FinishCaRotation { ca_sha256 };
        self.change_keys(author, command.into()).await
    }

    /// Drops the second CA, if there is one.
    pub async fn cancel_ca_rotation(&self, author: Author) -> Result<(), ClusterError> {
        if self.read_linear(State::is_rotating_ca).await? {
            self.change_keys(author, KeyCommand::CancelCaRotation.into())
                .await?;
        }
        Ok(())
    }

    /// Notes a complete backup of the state at this revision, if it is the first one since a rotation.
    pub async fn note_backup(&self, revision: Revision) {
        let change = self.read(State::key_change_without_backup);
        if change.is_none_or(|change| revision < change.revision) {
            return;
        }
        let proposal = self.own_proposal(KeyCommand::NoteBackup { revision }.into());
        match self.propose(proposal).await {
            Ok(outcome) => self.applied(outcome.revision).await,
            Err(error) => tracing::warn!(%error, "cannot note the first backup since the rotation"),
        }
    }

    /// The members that do not use the keys of this node's state yet, with the reasons.
    pub async fn nodes_with_old_keys(&self) -> Vec<(NodeId, ClusterError)> {
        let revision = self.read(State::revision);
        let sync = async |member: NodeId| {
            let synced = self.parts.credentials.request_sync(member, revision).await;
            Some((member, synced.err()?))
        };
        let answers = join_all(self.parts.node.members().into_iter().map(sync)).await;
        answers.into_iter().flatten().collect()
    }

    /// Commits a change of the keys, and has the live nodes follow it.
    async fn change_keys(&self, author: Author, command: Command) -> Result<(), ClusterError> {
        let outcome = self.parts.proposals.command(author, command).await?;
        self.applied(outcome.revision).await;
        if let Err(rejection) = outcome.result {
            return Err(ClusterError::Refused(rejection.to_string()));
        }
        // The others follow when they can.
        self.nodes_with_old_keys().await;
        Ok(())
    }
}

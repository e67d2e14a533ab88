//! Replaces the members' key and the CA (ADR 49).
//!
//! Nodes prepare these commands from a state that may have changed since. Each one is refused then, because it would
//! leave a key that nobody can decrypt, or bring back one that was deleted.

use crate::command::{Effect, KeyCommand, Rejection};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{ClusterIdentity, Context, KeyChange, NextAuthority, State};
use crate::{SealedKey, Sha256, Timestamp};

impl ClusterIdentity {
    /// The certificates of the CAs that nodes trust, as PEM. The one that signs comes first.
    pub fn trusted_pem(&self) -> String {
        let next = self.next_ca.as_ref().map_or("", |next| &next.pem);
        format!("{}{next}", self.ca_pem)
    }

    /// The digest by which agents know the CA.
    pub fn ca_sha256(&self) -> Sha256 {
        Sha256::of(self.ca_pem.as_bytes())
    }

    /// The same for the next CA, during a rotation.
    pub fn next_ca_sha256(&self) -> Option<Sha256> {
        Some(Sha256::of(self.next_ca.as_ref()?.pem.as_bytes()))
    }

    /// Names the site through all restores and rotations: the digest of its first CA.
    pub fn site_digest(&self) -> Sha256 {
        self.first_ca_sha256.unwrap_or_else(|| self.ca_sha256())
    }

    /// Whether a keyring has the keys of this one, and the next number.
    fn is_continued_by(&self, keyring: &[SealedKey]) -> bool {
        let newest = self.keyring.last().map_or(0, |key| key.id);
        let ids = self.keyring.iter().map(|key| key.id);
        ids.chain(newest.checked_add(1))
            .eq(keyring.iter().map(|key| key.id))
    }
}

impl KeyChange {
    /// The record of a rotation that ends with the present command.
    pub(super) fn ending_with(context: Context<'_>) -> Self {
        Self {
            at: context.at,
            revision: context.revision,
            is_backed_up: false,
        }
    }
}

impl State {
    /// Whether a rotation of the CA is under way.
    pub fn is_rotating_ca(&self) -> bool {
        self.cluster()
            .is_some_and(|cluster| cluster.next_ca.is_some())
    }

    /// The last rotation, unless a backup was made since.
    pub fn key_change_without_backup(&self) -> Option<KeyChange> {
        let change = self.cluster()?.key_change;
        change.filter(|change| !change.is_backed_up)
    }

    /// A node leaves. If a rotation is under way, its disk has the new keys too.
    pub(super) fn expose_next_ca(&mut self) {
        if let Some(mut cluster) = self.cluster().cloned()
            && let Some(next) = &mut cluster.next_ca
        {
            next.is_exposed = true;
            self.put(RowKey::Cluster, Some(StateRow::Cluster(cluster)));
        }
    }

    pub(in crate::state) fn change_keys(
        &mut self,
        context: Context<'_>,
        command: &KeyCommand,
    ) -> Result<Effect, Rejection> {
        let known = self.cluster_now()?;
        let mut changed = changed(known.clone(), context.at, command)?;
        if changed.ca_pem != known.ca_pem {
            changed.key_change = Some(KeyChange::ending_with(context));
        }
        // A join token names the CA that the new node is to trust.
        let changes_trust = changed.trusted_pem() != known.trusted_pem();
        if changes_trust && *command != KeyCommand::CancelCaRotation {
            self.revoke_join_tokens();
        }
        self.put(RowKey::Cluster, Some(StateRow::Cluster(changed)));
        Ok(Effect::Done)
    }
}

fn changed(
    mut cluster: ClusterIdentity,
    at: Timestamp,
    command: &KeyCommand,
) -> Result<ClusterIdentity, Rejection> {
    let raced = || Rejection::Conflict("the keys were changed at the same time; try again".into());
    match command {
        KeyCommand::ReplaceKeyring {
            generation,
            trusted_sha256,
            ca_key_sealed,
            next_ca_key_sealed,
            keyring,
        } => {
            let is_current = cluster.keyring_generation.checked_add(1) == Some(*generation)
                && Sha256::of(cluster.trusted_pem().as_bytes()) == *trusted_sha256
                && cluster.next_ca.is_some() == next_ca_key_sealed.is_some()
                && cluster.is_continued_by(keyring);
            if !is_current {
                return Err(raced());
            }
            cluster.keyring_generation = *generation;
            cluster.keyring.clone_from(keyring);
            cluster.ca_key_sealed.clone_from(ca_key_sealed);
            if let Some((next, key)) = cluster.next_ca.as_mut().zip(next_ca_key_sealed.as_ref()) {
                next.key_sealed.clone_from(key);
            }
        }
        KeyCommand::BeginCaRotation {
            generation,
            pem,
            key_sealed,
            succession,
        } => {
            if cluster.keyring_generation != *generation || cluster.next_ca.is_some() {
                return Err(raced());
            }
            cluster.next_ca = Some(NextAuthority {
                pem: pem.clone(),
                key_sealed: key_sealed.clone(),
                since: at,
                succession: succession.clone(),
                is_exposed: false,
            });
        }
        // It is sent again if its answer was lost.
        KeyCommand::FinishCaRotation { ca_sha256 } if cluster.ca_sha256() == *ca_sha256 => {}
        KeyCommand::FinishCaRotation { ca_sha256 } => {
            let is_meant = cluster.next_ca_sha256() == Some(*ca_sha256);
            let Some(next) = cluster.next_ca.take().filter(|_| is_meant) else {
                return Err(Rejection::Conflict(
                    "no rotation to this CA is under way; see `muster cluster rotate-ca --status`"
                        .into(),
                ));
            };
            cluster.first_ca_sha256 = Some(cluster.site_digest());
            (cluster.ca_pem, cluster.ca_key_sealed) = (next.pem, next.key_sealed);
            cluster.ca_succession = next.succession;
        }
        KeyCommand::CancelCaRotation => cluster.next_ca = None,
        KeyCommand::NoteBackup { revision } => {
            if let Some(change) = &mut cluster.key_change {
                change.is_backed_up |= *revision >= change.revision;
            }
        }
    }
    Ok(cluster)
}

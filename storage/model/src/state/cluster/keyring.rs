//! The keyring: the keys that encrypt the secrets of the cluster. To replace a key, a new one is added, all secrets are
//! encrypted with it, and then the old ones are deleted.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::command::{Effect, Rejection};
use crate::state::JobSecret;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{ClusterIdentity, Context, KeyChange, State};
use crate::{Object, SealedKey, StoredRecord};

impl State {
    pub(in crate::state) fn add_key(&mut self, key: &SealedKey) -> Result<Effect, Rejection> {
        let cluster = self.cluster_now()?;
        let newest = cluster.keyring.last().map_or(0, |key| key.id);
        if newest.checked_add(1) != Some(key.id) {
            return Err(Rejection::Conflict(format!(
                "the keys were changed at the same time, and the newest is now {newest}; try again"
            )));
        }
        let mut keyring = cluster.keyring.clone();
        keyring.push(key.clone());
        self.set_keyring(cluster, keyring)
    }

    pub(in crate::state) fn drop_keys(
        &mut self,
        context: Context<'_>,
        below: u32,
    ) -> Result<Effect, Rejection> {
        let mut cluster = self.cluster_now()?;
        let mut keyring = cluster.keyring.clone();
        keyring.retain(|key| key.id >= below);
        if keyring.is_empty() {
            return Err(Rejection::Conflict("the last key cannot be deleted".into()));
        }
        if let Some(record) = self.sealed_below(below).next() {
            return Err(Rejection::Conflict(format!(
                "{} `{}` is still encrypted with an older key",
                record.object.kind(),
                record.object.key()
            )));
        }
        if let Some(claim) = self.claims_sealed_below(below).next() {
            return Err(Rejection::Conflict(format!(
                "the claim of `{}` is still encrypted with an older key",
                claim.holder
            )));
        }
        if let Some(deleted) = self.deleted_sealed_below(below).next() {
            return Err(Rejection::Conflict(format!(
                "the deleted machine `{}` is still encrypted with an older key",
                deleted.name
            )));
        }
        if let Some((_, kept)) = self.bmc_passwords_below(below).next() {
            return Err(Rejection::Conflict(format!(
                "the BMC password of `{}` is still encrypted with an older key",
                kept.machine
            )));
        }
        if let Some((machine, _)) = self.passphrases_below(below).next() {
            return Err(Rejection::Conflict(format!(
                "a disk passphrase of `{}` is still encrypted with an older key",
                self.named_machine(machine)?.name
            )));
        }
        if let Some(JobSecret { job, .. }) = self.job_secrets_below(below).next() {
            return Err(Rejection::Conflict(format!(
                "job {job} has secrets with an older key; try again when it has ended"
            )));
        }
        if keyring.len() < cluster.keyring.len() {
            cluster.key_change = Some(KeyChange::ending_with(context));
        }
        self.set_keyring(cluster, keyring)
    }

    /// The objects with secrets that are encrypted with a key older than this one.
    pub fn sealed_below(&self, key: u32) -> impl Iterator<Item = &Arc<StoredRecord<Object>>> {
        let records = self.objects.values().flat_map(BTreeMap::values);
        records.filter(move |record| {
            let mut sealed = record.object.sealed();
            sealed.any(|(_, sealed)| sealed.key < key)
        })
    }

    pub(super) fn cluster_now(&self) -> Result<ClusterIdentity, Rejection> {
        let cluster = self.cluster().cloned();
        cluster.ok_or_else(|| Rejection::Conflict("the cluster does not exist yet".into()))
    }

    fn set_keyring(
        &mut self,
        cluster: ClusterIdentity,
        keyring: Vec<SealedKey>,
    ) -> Result<Effect, Rejection> {
        let cluster = ClusterIdentity { keyring, ..cluster };
        self.put(RowKey::Cluster, Some(StateRow::Cluster(cluster)));
        Ok(Effect::Done)
    }
}

//! The keys of a backup, sealed by a passphrase.

use argon2::{Algorithm, Argon2, Params, Version};
use muster_storage::backup::{self, DataKey, KEYS};
use muster_storage::model::Octets;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ClusterError;
use crate::passwords::derive_from_password;
use crate::tls::Sealer;

/// Cost of a guess: RFC 9106 §4, the second recommended choice, with one lane.
const COST: Cost = Cost {
    memory_kib: 64 << 10,
    passes: 3,
    lanes: 1,
};

/// The most work that opening a file may cost.
const COST_MAX: Cost = Cost {
    memory_kib: 1 << 20,
    passes: 16,
    lanes: 16,
};

/// Fewer characters can be guessed, whatever a guess costs.
const PASSPHRASE_MIN: usize = 8;

/// Parameters of Argon2id (RFC 9106).
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Cost {
    memory_kib: u32,
    passes: u32,
    lanes: u32,
}

/// What the passphrase opens.
pub struct BackupKeys {
    /// The key to the cluster's secrets.
    pub keyring: Sealer,
    /// The key to the data in the backup. None in a backup that is not encrypted.
    pub data: Option<DataKey>,
}

/// The section `keys.json`: the keys under ChaCha20-Poly1305, whose key Argon2id makes of the
/// passphrase and the salt.
#[derive(Debug, Serialize, Deserialize)]
struct Sealed {
    argon2id: Cost,
    salt: Octets,
    /// The keyring, and then the data key. They are sealed together, so that nobody can take the data key away.
    keyring: Octets,
}

fn purpose(cluster: Uuid) -> String {
    format!("muster backup of {cluster}")
}

fn sealer(passphrase: &str, salt: &[u8], cost: Cost) -> Result<Sealer, ClusterError> {
    let bad =
        |error: argon2::Error| ClusterError::Refused(format!("cannot use the passphrase: {error}"));
    let params = Params::new(cost.memory_kib, cost.passes, cost.lanes, None).map_err(bad)?;
    let mut key = [0; 32];
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    derive_from_password(&argon2, passphrase, salt, &mut key).map_err(bad)?;
    Ok(Sealer::new(key))
}

/// Refuses a passphrase that is too short to protect a backup.
pub fn check_passphrase(passphrase: &str) -> Result<(), ClusterError> {
    if passphrase.chars().count() < PASSPHRASE_MIN {
        return Err(ClusterError::Refused(format!(
            "the passphrase needs at least {PASSPHRASE_MIN} characters"
        )));
    }
    Ok(())
}

/// Seals the keys for a backup of `cluster`.
pub fn seal(
    keyring: &Sealer,
    data: &DataKey,
    passphrase: &str,
    cluster: Uuid,
) -> Result<Vec<u8>, ClusterError> {
    check_passphrase(passphrase)?;
    let salt: [u8; 16] = rand::random();
    let keys = [keyring.key().as_slice(), data.as_slice()].concat();
    let sealed = Sealed {
        argon2id: COST,
        keyring: sealer(passphrase, &salt, COST)?.seal(&keys, &purpose(cluster))?,
        salt: Octets(salt.to_vec()),
    };
    serde_json::to_vec_pretty(&sealed).map_err(|error| ClusterError::Corrupt(error.to_string()))
}

/// Opens what [`seal`] made.
pub fn open(bytes: &[u8], passphrase: &str, cluster: Uuid) -> Result<BackupKeys, ClusterError> {
    let damaged = |problem: String| {
        ClusterError::Backup(backup::BackupFileError::Damaged {
            section: KEYS.to_owned(),
            problem,
        })
    };
    let sealed: Sealed =
        serde_json::from_slice(bytes).map_err(|error| damaged(error.to_string()))?;
    let cost = sealed.argon2id;
    if cost.memory_kib > COST_MAX.memory_kib
        || cost.passes > COST_MAX.passes
        || cost.lanes > COST_MAX.lanes
    {
        return Err(damaged(format!("it asks for too much work: {cost:?}")));
    }
    let keys = sealer(passphrase, &sealed.salt.0, cost)?
        .open(&sealed.keyring, &purpose(cluster))
        .map_err(|_| {
            ClusterError::Refused("this is not the passphrase of this backup".to_owned())
        })?;
    let (keyring, data) = match keys.as_chunks::<32>() {
        ([keyring], []) => (*keyring, None),
        ([keyring, data], []) => (*keyring, Some(*data)),
        _ => return Err(damaged("the keys have the wrong length".to_owned())),
    };
    let keyring = Sealer::new(keyring);
    Ok(BackupKeys { keyring, data })
}

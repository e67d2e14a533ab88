//! The key to the cluster's secrets, sealed by a passphrase.

use argon2::{Algorithm, Argon2, Params, Version};
use muster_storage::backup::{self, KEYS};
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

/// The section `keys.json`: the keyring under ChaCha20-Poly1305, whose key Argon2id makes of the
/// passphrase and the salt.
#[derive(Debug, Serialize, Deserialize)]
struct Sealed {
    argon2id: Cost,
    salt: Octets,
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

/// Seals a keyring for a backup of `cluster`.
pub fn seal(keyring: &Sealer, passphrase: &str, cluster: Uuid) -> Result<Vec<u8>, ClusterError> {
    check_passphrase(passphrase)?;
    let salt: [u8; 16] = rand::random();
    let sealed = Sealed {
        argon2id: COST,
        keyring: sealer(passphrase, &salt, COST)?.seal(keyring.key(), &purpose(cluster))?,
        salt: Octets(salt.to_vec()),
    };
    serde_json::to_vec_pretty(&sealed).map_err(|error| ClusterError::Corrupt(error.to_string()))
}

/// Opens what [`seal`] made.
pub fn open(bytes: &[u8], passphrase: &str, cluster: Uuid) -> Result<Sealer, ClusterError> {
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
    let key = sealer(passphrase, &sealed.salt.0, cost)?
        .open(&sealed.keyring, &purpose(cluster))
        .map_err(|_| {
            ClusterError::Refused("this is not the passphrase of this backup".to_owned())
        })?;
    let key = key.try_into();
    key.map(Sealer::new)
        .map_err(|_| damaged("the key has the wrong length".to_owned()))
}

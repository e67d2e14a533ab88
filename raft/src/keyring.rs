//! The keys of the cluster's secrets. They are random, and replicated only sealed under the key that members
//! hold. They are never used themselves: each purpose has a key of its own, which HKDF derives (RFC 5869).

use std::collections::BTreeMap;
use std::fmt;

use chacha20poly1305::aead::{Aead as _, KeyInit as _, Payload};
use chacha20poly1305::{XChaCha20Poly1305, XNonce};
use muster_storage::model::{Octets, Sealed, SealedKey};
use muster_storage::state;
use ring::{hkdf, hmac};
use uuid::Uuid;

use crate::ClusterError;
use crate::tls::Sealer;

/// Octets of the random nonce before a ciphertext. With so many, two nonces are never equal.
pub const NONCE: usize = 24;

const _: () = assert!(NONCE + size_of::<chacha20poly1305::Tag>() == Sealed::OVERHEAD);

/// What a key is used for. Nothing that is made for one purpose is valid for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Sealing params. A new cluster that is made of this one opens them too.
    Params,
    /// Tokens of machines. A new cluster that is made of this one takes none of them: what was used
    /// up or revoked since the state was kept must not come alive again.
    MachineTokens,
    /// Digests of what was applied. A new cluster that is made of this one knows them too.
    Applied,
    /// Proofs that a read of the audit record was recorded with its first page.
    AuditPages,
    /// The passwords that BMCs get. A new cluster that is made of this one derives the same.
    BmcPasswords,
}

/// Makes digests that show whether two texts are equal, and nothing else about them.
#[derive(Clone)]
pub struct Digester(hmac::Key);

impl Digester {
    /// The first octets of HMAC-SHA-256 (RFC 2104).
    pub fn digest(&self, text: &[u8]) -> u64 {
        let tag = hmac::sign(&self.0, text);
        let first = tag.as_ref().first_chunk();
        first.copied().map_or(0, u64::from_be_bytes)
    }
}

/// The keyring of a cluster, opened. The last key seals and signs; all of them open and verify.
#[derive(Clone)]
pub struct Keyring {
    cluster: Uuid,
    keys: Vec<(u32, [u8; 32])>,
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Keyring({} keys of {})", self.keys.len(), self.cluster)
    }
}

impl Keyring {
    /// One key, for a new cluster.
    pub(crate) fn generate(cluster: Uuid) -> Self {
        Self {
            cluster,
            keys: vec![(1, rand::random())],
        }
    }

    /// Opens the keyring of a cluster, which is replicated sealed.
    pub(crate) fn open(
        cluster: &state::ClusterIdentity,
        sealer: &Sealer,
    ) -> Result<Self, ClusterError> {
        let open = |sealed: &SealedKey| {
            let key = sealer.open(&sealed.key, &place(sealed.id, cluster.id))?;
            let key = key
                .try_into()
                .map_err(|_| ClusterError::Corrupt(format!("key {} of the keyring", sealed.id)))?;
            Ok::<_, ClusterError>((sealed.id, key))
        };
        Ok(Self {
            cluster: cluster.id,
            keys: cluster.keyring.iter().map(open).collect::<Result<_, _>>()?,
        })
    }

    /// The same keys as the keyring of another cluster.
    pub(crate) fn of_cluster(self, cluster: Uuid) -> Self {
        Self { cluster, ..self }
    }

    /// All keys, sealed for replication.
    pub(crate) fn sealed(&self, sealer: &Sealer) -> Result<Vec<SealedKey>, ClusterError> {
        let seal = |(id, key): &(u32, [u8; 32])| {
            Ok(SealedKey {
                id: *id,
                key: sealer.seal(key, &place(*id, self.cluster))?,
            })
        };
        self.keys.iter().map(seal).collect()
    }

    /// The same keys and a new one.
    pub(crate) fn with_new_key(mut self) -> Self {
        let newest = self.keys.last().map_or(0, |(id, _)| *id);
        self.keys.push((newest.saturating_add(1), rand::random()));
        self
    }

    /// The number of the key that seals.
    pub(crate) fn newest_id(&self) -> Result<u32, ClusterError> {
        Ok(self.newest()?.0)
    }

    /// Seals a secret for one place. The same place has to be named to open it.
    pub fn seal(
        &self,
        purpose: Purpose,
        secret: &[u8],
        place: &str,
    ) -> Result<Sealed, ClusterError> {
        let (id, key) = self.newest()?;
        let nonce: [u8; NONCE] = rand::random();
        let payload = Payload {
            msg: secret,
            aad: place.as_bytes(),
        };
        let sealed = XChaCha20Poly1305::new(&self.derive(purpose, key)?.into())
            .encrypt(&XNonce::from(nonce), payload)
            .map_err(|_| ClusterError::Corrupt(format!("cannot encrypt {place}")))?;
        Ok(Sealed {
            key: id,
            octets: Octets([&nonce[..], &sealed].concat()),
        })
    }

    /// Opens what [`Keyring::seal`] made for the same purpose and place.
    pub fn open_sealed(
        &self,
        purpose: Purpose,
        sealed: &Sealed,
        place: &str,
    ) -> Result<Vec<u8>, ClusterError> {
        let bad = || ClusterError::Corrupt(format!("cannot decrypt {place}; write it again"));
        let known = self.keys.iter().find(|(id, _)| *id == sealed.key);
        let (_, key) = known.ok_or_else(bad)?;
        let (nonce, msg) = sealed
            .octets
            .0
            .split_first_chunk::<NONCE>()
            .ok_or_else(bad)?;
        let payload = Payload {
            msg,
            aad: place.as_bytes(),
        };
        XChaCha20Poly1305::new(&self.derive(purpose, key)?.into())
            .decrypt(&XNonce::from(*nonce), payload)
            .map_err(|_| bad())
    }

    /// A proof that a member of this cluster said `message`: HMAC-SHA-256 (RFC 2104) under the
    /// newest key.
    pub fn sign(&self, purpose: Purpose, message: &[u8]) -> Result<[u8; 32], ClusterError> {
        self.tag(purpose, self.newest()?.1, message)
    }

    /// As [`Keyring::sign`], under the oldest key. The result stays the same until a rotation has ended.
    pub fn sign_with_oldest(
        &self,
        purpose: Purpose,
        message: &[u8],
    ) -> Result<[u8; 32], ClusterError> {
        let (_, key) = self.keys.first().ok_or_else(no_keyring)?;
        self.tag(purpose, key, message)
    }

    fn tag(
        &self,
        purpose: Purpose,
        key: &[u8; 32],
        message: &[u8],
    ) -> Result<[u8; 32], ClusterError> {
        let tag = hmac::sign(&self.hmac(purpose, key)?, message);
        tag.as_ref()
            .try_into()
            .map_err(|_| ClusterError::Corrupt("a proof has the wrong length".into()))
    }

    /// Whether [`Keyring::sign`] made this proof, with any of the keys. Takes as long for a wrong proof.
    pub fn verify(&self, purpose: Purpose, message: &[u8], proof: &[u8]) -> bool {
        self.keys.iter().any(|(_, key)| {
            self.hmac(purpose, key)
                .is_ok_and(|key| hmac::verify(&key, message, proof).is_ok())
        })
    }

    /// What makes digests with each of the keys, by its number; the last one is the newest.
    pub fn digesters(&self, purpose: Purpose) -> Result<BTreeMap<u32, Digester>, ClusterError> {
        let all = self.keys.iter();
        all.map(|(id, key)| Ok((*id, Digester(self.hmac(purpose, key)?))))
            .collect()
    }

    fn newest(&self) -> Result<(u32, &[u8; 32]), ClusterError> {
        let newest = self.keys.last().map(|(id, key)| (*id, key));
        newest.ok_or_else(no_keyring)
    }

    fn hmac(&self, purpose: Purpose, key: &[u8; 32]) -> Result<hmac::Key, ClusterError> {
        let key = self.derive(purpose, key)?;
        Ok(hmac::Key::new(hmac::HMAC_SHA256, &key))
    }

    fn derive(&self, purpose: Purpose, key: &[u8; 32]) -> Result<[u8; 32], ClusterError> {
        let info: [&[u8]; 2] = match purpose {
            Purpose::Params => [b"muster params", b""],
            Purpose::MachineTokens => [b"muster machine tokens of ", self.cluster.as_bytes()],
            Purpose::Applied => [b"muster applied", b""],
            Purpose::AuditPages => [b"muster audit pages of ", self.cluster.as_bytes()],
            Purpose::BmcPasswords => [b"muster bmc passwords", b""],
        };
        let mut derived = [0; 32];
        hkdf::Salt::new(hkdf::HKDF_SHA256, b"muster")
            .extract(key)
            .expand(&info, hkdf::HKDF_SHA256)
            .and_then(|okm| okm.fill(&mut derived))
            .map_err(|_| ClusterError::Corrupt("cannot derive a key".into()))?;
        Ok(derived)
    }
}

fn no_keyring() -> ClusterError {
    ClusterError::Refused("this cluster was created without a keyring".into())
}

/// Where a key of the keyring stands.
fn place(id: u32, cluster: Uuid) -> String {
    format!("muster key {id} of {cluster}")
}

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

use crate::Error;
use crate::tls::Sealer;

/// Octets of the random nonce before a ciphertext. With so many, two nonces are never equal.
const NONCE: usize = 24;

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
    pub(crate) fn open(cluster: &state::ClusterIdentity, sealer: &Sealer) -> Result<Self, Error> {
        let open = |sealed: &SealedKey| {
            let key = sealer.open(&sealed.key, &place(sealed.id, cluster.id))?;
            let key = key
                .try_into()
                .map_err(|_| Error::Corrupt(format!("key {} of the keyring", sealed.id)))?;
            Ok::<_, Error>((sealed.id, key))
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
    pub(crate) fn sealed(&self, sealer: &Sealer) -> Result<Vec<SealedKey>, Error> {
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
    pub(crate) fn newest_id(&self) -> Result<u32, Error> {
        Ok(self.newest()?.0)
    }

    /// Seals a secret for one place. The same place has to be named to open it.
    pub fn seal(&self, purpose: Purpose, secret: &[u8], place: &str) -> Result<Sealed, Error> {
        let (id, key) = self.newest()?;
        let nonce: [u8; NONCE] = rand::random();
        let payload = Payload {
            msg: secret,
            aad: place.as_bytes(),
        };
        let sealed = XChaCha20Poly1305::new(&self.derive(purpose, key)?.into())
            .encrypt(&XNonce::from(nonce), payload)
            .map_err(|_| Error::Corrupt(format!("cannot encrypt {place}")))?;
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
    ) -> Result<Vec<u8>, Error> {
        let bad = || Error::Corrupt(format!("cannot decrypt {place}; write it again"));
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
    pub fn sign(&self, purpose: Purpose, message: &[u8]) -> Result<[u8; 32], Error> {
        let (_, key) = self.newest()?;
        let tag = hmac::sign(&self.hmac(purpose, key)?, message);
        tag.as_ref()
            .try_into()
            .map_err(|_| Error::Corrupt("a proof has the wrong length".into()))
    }

    /// Whether [`Keyring::sign`] made this proof, with any of the keys. Takes as long for a wrong proof.
    pub fn verify(&self, purpose: Purpose, message: &[u8], proof: &[u8]) -> bool {
        self.keys.iter().any(|(_, key)| {
            self.hmac(purpose, key)
                .is_ok_and(|key| hmac::verify(&key, message, proof).is_ok())
        })
    }

    /// What makes digests with each of the keys, by its number; the last one is the newest.
    pub fn digesters(&self, purpose: Purpose) -> Result<BTreeMap<u32, Digester>, Error> {
        let all = self.keys.iter();
        all.map(|(id, key)| Ok((*id, Digester(self.hmac(purpose, key)?))))
            .collect()
    }

    fn newest(&self) -> Result<(u32, &[u8; 32]), Error> {
        let newest = self.keys.last().map(|(id, key)| (*id, key));
        newest.ok_or_else(|| Error::Refused("this cluster was created without a keyring".into()))
    }

    fn hmac(&self, purpose: Purpose, key: &[u8; 32]) -> Result<hmac::Key, Error> {
        let key = self.derive(purpose, key)?;
        Ok(hmac::Key::new(hmac::HMAC_SHA256, &key))
    }

    fn derive(&self, purpose: Purpose, key: &[u8; 32]) -> Result<[u8; 32], Error> {
        let info: [&[u8]; 2] = match purpose {
            Purpose::Params => [b"muster params", b""],
            Purpose::MachineTokens => [b"muster machine tokens of ", self.cluster.as_bytes()],
            Purpose::Applied => [b"muster applied", b""],
            Purpose::AuditPages => [b"muster audit pages of ", self.cluster.as_bytes()],
        };
        let mut derived = [0; 32];
        hkdf::Salt::new(hkdf::HKDF_SHA256, b"muster")
            .extract(key)
            .expand(&info, hkdf::HKDF_SHA256)
            .and_then(|okm| okm.fill(&mut derived))
            .map_err(|_| Error::Corrupt("cannot derive a key".into()))?;
        Ok(derived)
    }
}

/// Where a key of the keyring stands.
fn place(id: u32, cluster: Uuid) -> String {
    format!("muster key {id} of {cluster}")
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    fn keyring() -> Keyring {
        Keyring::generate(Uuid::from_u128(1))
    }

    #[test]
    fn a_secret_opens_where_it_stands_and_nowhere_else() {
        let ring = keyring();
        let sealed = ring
            .seal(Purpose::Params, b"hunter2", "machine m1 param password")
            .unwrap();
        let open = |ring: &Keyring, purpose, sealed: &Sealed, place: &str| {
            ring.open_sealed(purpose, sealed, place).ok()
        };
        let place = "machine m1 param password";
        assert_eq!(
            open(&ring, Purpose::Params, &sealed, place).as_deref(),
            Some(&b"hunter2"[..])
        );
        let elsewhere = "machine m2 param password";
        assert_eq!(open(&ring, Purpose::Params, &sealed, elsewhere), None);
        assert_eq!(open(&ring, Purpose::MachineTokens, &sealed, place), None);
        assert_eq!(open(&keyring(), Purpose::Params, &sealed, place), None);
        let newer = Sealed {
            key: 2,
            ..sealed.clone()
        };
        assert_eq!(open(&ring, Purpose::Params, &newer, place), None);
        for length in [0, NONCE - 1, NONCE, sealed.octets.0.len() - 1] {
            let octets = Octets(sealed.octets.0[..length].to_vec());
            let cut = Sealed { key: 1, octets };
            assert_eq!(open(&ring, Purpose::Params, &cut, place), None, "{length}");
        }
        let again = ring.seal(Purpose::Params, b"hunter2", place).unwrap();
        assert_ne!(again, sealed, "equal secrets do not look equal");
    }

    #[test]
    fn a_new_cluster_opens_params_and_takes_no_tokens() {
        let (old, sealer) = (keyring(), Sealer::generate());
        let sealed = old.seal(Purpose::Params, b"hunter2", "here").unwrap();
        let proof = old.sign(Purpose::MachineTokens, b"m1 attempt 1").unwrap();
        let verify = |ring: &Keyring, message: &[u8], proof: &[u8]| {
            ring.verify(Purpose::MachineTokens, message, proof)
        };
        assert!(verify(&old, b"m1 attempt 1", &proof));
        assert!(!verify(&old, b"m1 attempt 2", &proof));
        assert!(!verify(&old, b"m1 attempt 1", &proof[..31]));
        assert!(!old.verify(Purpose::Params, b"m1 attempt 1", &proof));

        let id = Uuid::from_u128(2);
        let replicated = state::ClusterIdentity {
            id,
            ca_pem: String::new(),
            keyring_generation: 0,
            next_ca: None,
            first_ca_sha256: None,
            ca_key_sealed: Octets::default(),
            keyring: old.clone().of_cluster(id).sealed(&sealer).unwrap(),
        };
        let new = Keyring::open(&replicated, &sealer).unwrap();
        let opened = new.open_sealed(Purpose::Params, &sealed, "here").unwrap();
        assert_eq!(opened, b"hunter2");
        assert!(!verify(&new, b"m1 attempt 1", &proof));
        assert!(Keyring::open(&replicated, &Sealer::generate()).is_err());
        let moved = state::ClusterIdentity {
            id: Uuid::from_u128(3),
            ..replicated
        };
        assert!(Keyring::open(&moved, &sealer).is_err());
    }

    #[test]
    fn older_keys_open_and_verify_and_the_newest_seals() {
        let mut ring = keyring();
        let sealed = ring.seal(Purpose::Params, b"hunter2", "here").unwrap();
        let proof = ring.sign(Purpose::MachineTokens, b"m1").unwrap();
        ring.keys.push((2, rand::random()));
        assert!(ring.open_sealed(Purpose::Params, &sealed, "here").is_ok());
        assert!(ring.verify(Purpose::MachineTokens, b"m1", &proof));
        assert_eq!(ring.seal(Purpose::Params, b"x", "here").unwrap().key, 2);
        assert_ne!(ring.sign(Purpose::MachineTokens, b"m1").unwrap(), proof);
        let digest = |ring: &Keyring, id| {
            let digesters = ring.digesters(Purpose::Applied).unwrap();
            digesters.get(&id).map(|digester| digester.digest(b"x"))
        };
        assert_eq!(digest(&ring, 1), digest(&ring, 1));
        assert_ne!(digest(&ring, 1), digest(&ring, 2));
        assert_ne!(digest(&ring, 1), digest(&keyring(), 1));
        let none = Keyring {
            keys: Vec::new(),
            ..ring
        };
        assert!(none.seal(Purpose::Params, b"x", "here").is_err());
        assert!(!none.verify(Purpose::MachineTokens, b"m1", &proof));
    }
}

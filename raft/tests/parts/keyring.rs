//! Tests of `keyring.rs`.

use muster_raft::test_support::internals::keyring::{self, NONCE};
use muster_raft::test_support::internals::tls_authority::Sealer;
use muster_raft::{Keyring, Purpose};
use muster_storage::model::{Octets, Sealed, SealedKey};
use muster_storage::state;
use uuid::Uuid;

fn keyring() -> Keyring {
    keyring::generate(Uuid::from_u128(1))
}

fn identity(id: Uuid, keyring: Vec<SealedKey>) -> state::ClusterIdentity {
    state::ClusterIdentity {
        id,
        ca_pem: String::new(),
        keyring_generation: 0,
        next_ca: None,
        first_ca_sha256: None,
        ca_succession: String::new(),
        key_change: None,
        restored_at: None,
        ca_key_sealed: Octets::default(),
        keyring,
    }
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
    let keys = keyring::sealed(&keyring::of_cluster(old.clone(), id), &sealer).unwrap();
    let replicated = identity(id, keys);
    let new = keyring::open(&replicated, &sealer).unwrap();
    let opened = new.open_sealed(Purpose::Params, &sealed, "here").unwrap();
    assert_eq!(opened, b"hunter2");
    assert!(!verify(&new, b"m1 attempt 1", &proof));
    assert!(keyring::open(&replicated, &Sealer::generate()).is_err());
    let moved = state::ClusterIdentity {
        id: Uuid::from_u128(3),
        ..replicated
    };
    assert!(keyring::open(&moved, &sealer).is_err());
}

#[test]
fn older_keys_open_and_verify_and_the_newest_seals() {
    let ring = keyring();
    let sealed = ring.seal(Purpose::Params, b"hunter2", "here").unwrap();
    let proof = ring.sign(Purpose::MachineTokens, b"m1").unwrap();
    let ring = keyring::with_new_key(ring);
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
    let none = keyring::open(
        &identity(Uuid::from_u128(1), Vec::new()),
        &Sealer::generate(),
    )
    .unwrap();
    assert!(none.seal(Purpose::Params, b"x", "here").is_err());
    assert!(!none.verify(Purpose::MachineTokens, b"m1", &proof));
}

//! Tests of `backup/seal.rs`.

use muster_raft::test_support::internals::backup_seal::{open, seal};
use muster_raft::test_support::internals::tls_authority::Sealer;
use uuid::Uuid;

#[test]
fn the_passphrase_and_the_cluster_open_it_and_nothing_else_does() {
    let (keyring, cluster) = (Sealer::generate(), Uuid::from_u128(1));
    let sealed = seal(&keyring, &[7; 32], "correct horse", cluster).unwrap();
    let opened = open(&sealed, "correct horse", cluster).unwrap();
    assert_eq!(opened.keyring.key(), keyring.key());
    assert_eq!(opened.data, Some([7; 32]));
    assert!(open(&sealed, "battery staple", cluster).is_err());
    assert!(open(&sealed, "correct horse", Uuid::from_u128(2)).is_err());
    assert!(seal(&keyring, &[7; 32], "short", cluster).is_err());
    let text = String::from_utf8(sealed).unwrap();
    let greedy = text.replace("65536", "4294967295");
    let why = open(greedy.as_bytes(), "correct horse", cluster)
        .err()
        .unwrap();
    assert!(why.to_string().contains("too much work"), "{why}");
}

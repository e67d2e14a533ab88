//! Tests of `tls/key_succession.rs`.

use muster_raft::test_support::internals::tls_key_succession::{KEPT, key_hash, leads};
use muster_raft::test_support::{KeySuccession, NodeKey};
use rustls::pki_types::{CertificateDer, ServerName};

const NAME: &str = "n7.cluster.muster.internal";

fn keys<const N: usize>() -> [NodeKey; N] {
    [(); N].map(|()| NodeKey::generate().unwrap())
}

fn hash(key: &NodeKey) -> [u8; 32] {
    key.hash().0
}

fn line(keys: &[NodeKey]) -> KeySuccession {
    let pairs = keys.windows(2);
    pairs.fold(KeySuccession::default(), |line, pair| {
        line.extend(NAME, &pair[0], &pair[1]).unwrap()
    })
}

fn follows(line: &KeySuccession, present: &NodeKey, expected: &NodeKey) -> bool {
    let name = ServerName::try_from(NAME).unwrap();
    leads(line.certificates(), &name, hash(present), hash(expected))
}

#[test]
fn the_present_key_follows_from_each_that_was_had_before() {
    let keys: [_; 4] = keys();
    let text = line(&keys).text();
    let line = KeySuccession::parse(&text, hash(&keys[3])).unwrap();
    assert_eq!(line.certificates().len(), 4);
    for earlier in &keys[..3] {
        assert!(follows(&line, &keys[3], earlier));
    }
    assert!(!follows(&line, &keys[2], &keys[3]));
    // The newest was not taken into use.
    let before = KeySuccession::parse(&text, hash(&keys[2])).unwrap();
    assert!(follows(&before, &keys[2], &keys[0]));
    let none = KeySuccession::parse(&text, [0; 32]).unwrap();
    assert!(none.certificates().is_empty());
}

#[test]
fn nobody_else_draws_such_a_line() {
    let [first, second, thief] = keys();
    let good = line(&[first, second]);
    let [link, own] = good.certificates() else {
        unreachable!("a link and the first key's own");
    };
    let first = key_hash(own).unwrap();
    let name = ServerName::try_from(NAME).unwrap();
    let leads = |line: &[CertificateDer<'static>], name: &ServerName<'_>, key| {
        leads(line, name, key, first)
    };
    let second = key_hash(link).unwrap();
    assert!(leads(good.certificates(), &name, second));
    // Its own link stands before a key that did not sign it.
    let [stranger] = keys();
    let forged = line(&[stranger, thief]);
    let [forged, _] = forged.certificates() else {
        unreachable!("a link and the stranger's own");
    };
    let by_thief = key_hash(forged).unwrap();
    assert!(!leads(&[forged.clone(), own.clone()], &name, by_thief));
    // Another's line with a key of one's own.
    assert!(!leads(good.certificates(), &name, by_thief));
    let other = ServerName::try_from("n8.cluster.muster.internal").unwrap();
    assert!(!leads(good.certificates(), &other, second));
}

#[test]
fn no_more_than_the_latest_are_shown() {
    let keys: [_; KEPT + 3] = keys();
    let line = line(&keys);
    let last = keys.last().unwrap();
    assert_eq!(line.certificates().len(), KEPT + 1);
    assert!(follows(&line, last, &keys[2]));
    assert!(!follows(&line, last, &keys[1]));
}

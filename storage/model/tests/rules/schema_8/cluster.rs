//! Rooms, witnesses, and the rotation of the keyring and the CA.

use muster_model::Sha256;
use serde_json::{Value, json};

use crate::rules::cases;
use crate::rules::schema_5::{SceneLog, hash, with};
use crate::rules::schema_7::restore;

/// A node with a key of its own.
pub fn member(number: u8, more: Value) -> Value {
    let plain = cases::member(&format!("n{number}"), &format!("10.77.0.1{number}"));
    let key = json!({"key_hash": hash(number)});
    with(with(plain, key), more)
}

/// `trusted` is the certificates of the CAs, and `ids` are those of the keys for secrets.
fn replace_keyring(
    generation: u32,
    trusted: &str,
    next_ca_key: Option<&str>,
    ids: &[u32],
) -> Value {
    let keyring = Vec::from_iter(ids.iter().map(|id| json!({"id": id, "key": "0a"})));
    json!({"keys": {"replace_keyring": {"generation": generation, "trusted_sha256": Sha256::of(trusted.as_bytes()),
        "ca_key_sealed": "0b", "next_ca_key_sealed": next_ca_key, "keyring": keyring}}})
}

fn begin_rotation(generation: u32) -> Value {
    json!({"keys": {"begin_ca_rotation": {"generation": generation, "pem": "NEXT", "key_sealed": "0c"}}})
}

fn finish_rotation(pem: &str) -> Value {
    json!({"keys": {"finish_ca_rotation": {"ca_sha256": Sha256::of(pem.as_bytes())}}})
}

fn add_join_token() -> Value {
    json!({"add_join_token": {"hash": hash(0x11), "expires_at": u64::MAX}})
}

/// A command that was prepared from other keys is refused. A new CA revokes the join tokens, and a cancel does not.
pub fn keys(log: &mut SceneLog) {
    log.send([
        replace_keyring(2, "CA", None, &[1, 2]),
        replace_keyring(1, "OTHER", None, &[1, 2]),
        replace_keyring(1, "CA", None, &[2]),
        replace_keyring(1, "CA", None, &[1, 2]),
        add_join_token(),
        begin_rotation(0),
        begin_rotation(1),
        begin_rotation(1),
        add_join_token(),
        json!({"keys": "cancel_ca_rotation"}),
        finish_rotation("NEXT"),
        begin_rotation(1),
        replace_keyring(2, "CANEXT", None, &[1, 2, 3]),
        replace_keyring(2, "CANEXT", Some("0d"), &[1, 2, 3]),
        add_join_token(),
        finish_rotation("NEXT"),
        finish_rotation("NEXT"),
    ]);
}

/// A restore keeps the next CA only if it brings its key.
pub fn restore_during_a_rotation(log: &mut SceneLog) {
    let mut with_key = restore();
    with_key["refound"]["next_ca_key_sealed"] = "0d".into();
    for restore in [restore(), with_key] {
        log.send([begin_rotation(0), restore, finish_rotation("NEXT")]);
    }
}

/// Nodes name their room, and one is a witness.
pub fn rooms(log: &mut SceneLog) {
    log.send([
        json!({"update_member": member(1, json!({"room": "a", "key_hash": hash(9)}))}),
        json!({"add_member": {"member": member(2, json!({"room": "b"}))}}),
        json!({"add_member": {"member": member(3, json!({"room": "c", "witness": true}))}}),
        json!({"add_member": {"member": member(4, json!({"max_schema": 8}))}}),
        json!({"remove_member": {"node": 1}}),
    ]);
}

//! Logs with the commands of schemas 3 and 4.

use serde_json::{Value, json};

use super::cases::{
    RuleCase, artifact, bind, case, client, delete, founding, mac, put, release, uuid,
};
use super::chance::Chance;

const ISSUER: &str = "https://id.example.org";

fn hash(number: u8) -> String {
    format!("{number:02x}").repeat(32)
}

/// Each of these commands once.
pub fn tour() -> Vec<RuleCase> {
    let lab = "10.77.0.50";
    let commands = [
        founding(),
        artifact("k"),
        put(
            "subnet",
            json!({"name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.1-10.77.0.99"]}),
        ),
        put(
            "machine",
            json!({"uuid": uuid(1), "name": "m1", "macs": [mac(1)]}),
        ),
        put(
            "user",
            json!({"name": "bob", "password_hash": "$argon2id$x"}),
        ),
        json!({"add_token": {"hash": hash(1), "user": "bob", "expires_at": u64::MAX}}),
        bind(&client(1), lab),
    ];
    let mut cases: Vec<RuleCase> = commands.map(|command| case(1, command)).into();
    cases.extend((0..KINDS).map(|kind| case(1, command(kind, |_| 0))));
    cases.push(case(1, release(&client(1), lab)));
    cases.extend((0..KINDS).map(|kind| case(1, command(kind, |_| 0))));
    // A clock that jumps does not empty the journal.
    cases.push(case(400 * 86_400, json!("trim_journal")));
    cases.push(case(8 * 86_400, json!("trim_journal")));
    cases
}

/// A log of everyday writes, followed by as many new ones in which some of the first ones come again.
pub fn mixed(mut log: Vec<RuleCase>) -> Vec<RuleCase> {
    let mut chance = Chance(log.len() as u64);
    for _ in 0..log.len() {
        let command = match chance.below(KINDS + 10) {
            // The first ones found the cluster and fill its history.
            KINDS.. => log[10 + chance.below(1000) as usize].command.clone(),
            kind => command(kind, |end| chance.below(end as u64) as usize),
        };
        let token = &hash(chance.number(1, 7))[..16];
        let by = chance.of(&[
            None,
            None,
            Some((
                "root",
                json!({"proof": "socket", "node": "n1", "login": "eve"}),
            )),
            Some((
                "admin",
                json!({"proof": "password", "node": "n1", "address": "10.77.0.9"}),
            )),
            Some((
                "bob",
                json!({"proof": "token", "node": "n1", "token": token}),
            )),
        ]);
        let after = chance.of(&[0, 1, 1, 60, 5000]);
        log.push(RuleCase {
            by,
            ..case(after, command)
        });
    }
    log
}

/// How many kinds of commands [`command`] makes. In this order each finds what it needs.
const KINDS: u64 = 38;

/// `choose` picks one of so many variants.
#[rustfmt::skip]
fn command(kind: u64, mut choose: impl FnMut(usize) -> usize) -> Value {
    let number = choose(3) as u8 + 1;
    let (set, machine) = (format!("set{number}"), uuid(number));
    let (name, user) = (format!("o{number}"), ["bob", "eve", "admin"][usize::from(number) - 1]);
    let mut of = |some: &[Value]| some[choose(some.len())].clone();
    let roles = of(&[json!([name]), json!(["admin"]), json!(["viewer", "o2"]), json!([])]);
    let (small, sealed) = (of(&[json!(1), json!(2), json!(3)]), json!({"key": 1, "octets": "0102"}));
    let token = of(&[2, 1, 3, 4, 5, 6].map(|number| hash(number).into()));
    let apply = |object: Value| {
        json!({"apply": {"object": object, "digested_by": 1, "fields": {"params": {"a": {"b": small}}},
            "set": format!("set{small}")}})
    };
    let in_set = json!({"kind": "profile", "key": name, "set": format!("set{small}")});
    match kind {
        0 => apply(json!({"profile": {"name": name, "params": {"a": {"b": small}}}})),
        1 => json!({"leave_set": in_set}),
        2 => apply(json!({"machine": {"name": format!("m{number}"), "macs": [mac(number)], "description": name}})),
        3 => json!({"prune": in_set}),
        4 => json!({"forget_set": {"set": set}}),
        5 => json!({"expect_lock": {"machine": machine, "lock": null}}),
        6 => json!({"saw_arch": {"machine": machine, "arch": of(&[json!("x86_64"), json!("arm64")])}}),
        7 => json!({"reclaim": {"applied_by_all": u64::MAX, "only": [format!("10.77.0.{small}")]}}),
        8 => put("content", json!({"name": name, "version": format!("1.0.{small}"), "declares": [{"name": format!("p{small}")}],
            "templates": [{"name": format!("{name}/t"), "contents": "x"}],
            "bootenvs": [{"name": name, "system": name, "installs": true}]})),
        9 => put("medium", json!({"name": name, "system": name, "version": small.to_string(), "files": {"k": "k"},
            "boot": {"kernel": "k"}, "outdated": of(&[Value::Null, Value::Null, json!("old")])})),
        10 => json!({"order_install": {"machine": machine, "bootenv": name}}),
        11 => delete("medium", &name),
        12 => json!({"cancel_install": {"machine": machine}}),
        13 => delete("content", &name),
        14 => put("role", json!({"name": name, "rules": [{"verbs": ["read"], "kinds": ["machines"], "selector": {"a": "1"}}]})),
        15 => put("user", json!({"name": user, "password_hash": format!("$argon2id${small}"), "roles": roles, "disabled": small == 3})),
        16 => json!({"add_token": {"hash": token, "user": user, "expires_at": u64::MAX, "name": name, "roles": roles,
            "session": of(&[Value::Null, json!("password")]), "parent": of(&[Value::Null, hash(1).into()])}}),
        17 => json!({"tokens_used": [[token, small]]}),
        18 => put("provider", json!({"name": name, "issuer": ISSUER, "client_id": set, "groups": {"ops": roles}})),
        19 => json!({"set_provider_keys": {"issuer": ISSUER, "keys": "{}", "fetched_at": small}}),
        20 => json!({"sign_on": {"identity": {"issuer": ISSUER, "subject": name, "groups": roles, "changed_secs": small},
            "token": {"hash": hash(0x10 + number), "user": format!("sso:{user}"), "expires_at": u64::MAX,
                "session": {"provider": {"id": set}}}}}),
        21 => json!({"end_sessions": {"issuer": ISSUER, "subject": of(&[json!(name), Value::Null]),
            "session": of(&[json!(set), Value::Null]), "issued_secs": small}}),
        22 => put("webhook", json!({"name": name, "url": ISSUER, "events": ["machine"], "secret_sealed": sealed, "owner": user})),
        23 => put("certificate", json!({"name": name, "chain": set, "private_key_sealed": sealed})),
        24 => put("settings", json!({"default_roles": roles, "journal": {"audit_entries": 200, "lease_days": small},
            "syslog": of(&[json!({"address": "logs"}), Value::Null])})),
        25 => apply(json!({"settings": {"boot_stall_secs": 60, "site_names": ["a.example.org"]}})),
        26 => put("param", json!({"name": of(&[json!("pin"), json!("a")]), "secure": small == 1})),
        27 => delete("param", "pin"),
        28 => json!({"note": [{"actor": user, "action": "read", "kind": "machine", "key": name,
            "outcome": of(&[json!("refused"), json!("done"), json!("failed")])}]}),
        29 => json!({"alert": {"node": 1, "trouble": {"minority": {"since": 1, "until": small}}}}),
        30 => json!({"delivered": {"receiver": of(&[json!({"webhook": name}), json!("syslog")]),
            "through": {"audit": small}, "problem": of(&[json!("down"), Value::Null])}}),
        31 => json!({"seal_journal": of(&["audit", "refusals", "alerts", "leases"].map(Value::from))}),
        32 => json!("trim_journal"),
        33 => json!({"revoke_token": {"hash": token}}),
        34 => delete("provider", &name),
        35 => delete(of(&[json!("certificate"), json!("webhook")]).as_str().unwrap(), &name),
        36 => delete("user", user),
        _ => delete("role", &name),
    }
}

//! Commands that meet the rules of `State::apply` where they are, or were, surprising. Written as JSON, so
//! that they compile with the types of every version.

use serde_json::{Value, json};

/// A write, so many seconds after the one before.
pub struct RuleCase {
    pub after: u64,
    pub if_match: Option<u64>,
    /// The user who sends it, and how they logged in. Without one it is `admin`.
    pub by: Option<(&'static str, Value)>,
    /// The machines for which it overrides the setting `protect_in_use`.
    pub overridden: Vec<String>,
    pub command: Value,
}

pub fn case(after: u64, command: Value) -> RuleCase {
    RuleCase {
        after,
        if_match: None,
        by: None,
        overridden: Vec::new(),
        command,
    }
}

/// Nodes, routers and name servers of subnet `lab`, 10.77.0.0/24.
const NODE: &str = "10.77.0.11";
const ROUTER: &str = "10.77.0.1";
const DNS: &str = "10.77.0.2";

pub fn put(kind: &str, object: Value) -> Value {
    json!({"put": {"object": {kind: object}, "mode": "apply"}})
}

pub fn delete(kind: &str, key: &str) -> Value {
    json!({"delete": {"kind": kind, "key": key}})
}

pub fn uuid(number: u8) -> String {
    format!("00000000-0000-4000-8000-0000000000{number:02x}")
}

pub fn mac(number: u8) -> String {
    format!("52:54:00:00:00:{number:02x}")
}

/// A client on the link of the node, with its option 61.
pub fn client(number: u8) -> Value {
    json!({"mac": mac(number), "client_id": format!("01525400{number:02x}"), "boots": number.is_multiple_of(3),
        "link": [NODE], "hostname": format!("c{number}")})
}

pub fn bind(client: &Value, address: &str) -> Value {
    json!({"bind": {"client": client, "address": address, "node": 1}})
}

pub fn release(client: &Value, address: &str) -> Value {
    json!({"release": {"client": client, "address": address}})
}

pub fn founding() -> Value {
    json!({"found": {"cluster_id": uuid(0xc1), "ca_pem": "CA", "ca_key_sealed": "010203",
        "keyring": [{"id": 1, "key": "0809"}], "admin_password_hash": "$argon2id$sample",
        "member": member("n1", NODE)}})
}

/// Its binary is 0.8.0's.
pub fn member(name: &str, address: &str) -> Value {
    json!({"id": 1, "name": name, "address": address, "peer_port": 8093, "api_port": 8092,
        "boot_port": 8091, "version": "0.8.0", "min_schema": 1, "max_schema": 9,
        "key_hash": "09".repeat(32), "identifiers": [address]})
}

pub fn artifact(path: &str) -> Value {
    put(
        "artifact",
        json!({"path": path, "sha256": "07".repeat(32), "size": 5}),
    )
}

fn machine(number: u8, more: Value) -> Value {
    let mut machine =
        json!({"uuid": uuid(number), "name": format!("m{number}"), "macs": [mac(number)]});
    if let (Some(machine), Value::Object(more)) = (machine.as_object_mut(), more) {
        machine.extend(more);
    }
    put("machine", machine)
}

/// In an order in which they tell most.
pub fn cases() -> Vec<RuleCase> {
    let now = [founding()].into_iter().chain(addresses()).chain(leases());
    let now = now.chain(machines()).chain(installs()).chain(texts());
    let mut cases: Vec<RuleCase> = now.map(|command| case(1, command)).collect();
    cases.extend(conditions());
    cases.extend(time_passes());
    cases
}

/// Pools and reservations that hold what belongs to others.
fn addresses() -> Vec<Value> {
    let lab = |pools: Value| {
        put(
            "subnet",
            json!({"name": "lab", "cidr": "10.77.0.0/24", "pools": pools,
            "routers": [ROUTER], "dns_servers": [DNS], "lease_secs": 600,
            "options": {"43": "1116859269121", "121": "10.0.0.0/8 10.77.0.1", "12": "-web1"}}),
        )
    };
    let reserve = |address: &str, number: u8| {
        put(
            "reservation",
            json!({"address": address, "mac": mac(number)}),
        )
    };
    vec![
        lab(json!(["10.77.0.0-10.77.0.99"])),
        lab(json!(["10.77.0.200-10.77.0.255"])),
        lab(json!(["10.77.0.1-10.77.0.99", "10.77.0.200-10.77.0.203"])),
        bind(&client(1), ROUTER),
        bind(&client(2), DNS),
        bind(&client(3), NODE),
        bind(&client(4), "10.77.0.0"),
        bind(&client(4), "10.77.0.255"),
        release(&client(1), ROUTER),
        reserve(ROUTER, 5),
        reserve(DNS, 6),
        reserve(NODE, 7),
        reserve("10.77.0.0", 8),
        reserve("10.77.0.255", 9),
        reserve("192.0.2.9", 9),
        bind(&client(5), ROUTER),
        bind(&client(6), DNS),
        bind(&client(7), NODE),
        bind(&client(8), "10.77.0.0"),
        bind(&client(9), "10.77.0.255"),
        bind(&client(9), "10.77.0.50"),
        reserve("10.77.0.50", 10),
        reserve("10.77.0.51", 10),
        bind(&client(10), "10.77.0.50"),
        put(
            "reservation",
            json!({"address": "10.77.0.52", "mac": mac(1), "client_id": "01"}),
        ),
        put("reservation", json!({"address": "10.77.0.52"})),
        put(
            "reservation",
            json!({"address": "10.77.0.53", "machine": uuid(0x99)}),
        ),
        put(
            "reservation",
            json!({"address": "10.77.0.54", "circuit_id": "Gi1/0/1"}),
        ),
        // Another node, with an address that a client has.
        json!({"add_member": {"member": member("n2", "10.77.0.60")}}),
        bind(&client(11), "10.77.0.60"),
        json!({"add_member": {"member": member("n3", "10.77.0.61")}}),
        bind(&client(12), "10.77.0.61"),
        put("subnet", json!({"name": "other", "cidr": "10.77.0.128/25"})),
        put(
            "subnet",
            json!({"name": "p2p", "cidr": "10.78.0.0/31", "pools": ["10.78.0.0-10.78.0.1"]}),
        ),
        put(
            "subnet",
            json!({"name": "one", "cidr": "10.78.1.1/32", "pools": ["10.78.1.1"],
            "routers": ["10.78.1.1"]}),
        ),
        put(
            "subnet",
            json!({"name": "far", "cidr": "10.79.0.0/16", "mode": "reserved-only",
            "routers": ["10.80.0.1"], "pools": ["10.79.1.0-10.79.2.255"]}),
        ),
    ]
}

/// What is given back, found in use, ended by people, and free again.
fn leases() -> Vec<Value> {
    let sent = |number: u8, address: &str, sent: u64| json!({"release": {"client": client(number), "address": address, "sent": sent}});
    let mut other_server = client(20);
    other_server["requested"] = json!("10.77.0.40");
    other_server["lease_secs"] = json!(30);
    other_server["traits"] = json!({"vendor_class": "PXEClient:Arch:00007", "architectures": [7],
        "uuid": uuid(0x20), "giaddr": "10.77.0.1"});
    let bare = json!({"boots": false, "link": ["10.77.0.99", NODE]});
    let decline = json!({"decline": {"client": client(21), "address": "10.77.0.41"}});
    let quarantine = |number: u8, address: &str| json!({"quarantine": {"client": client(number), "address": address, "node": 1}});
    let reclaim = |revision: u64| json!({"reclaim": {"applied_by_all": revision}});
    let end = |address: &str| json!({"end_lease": {"address": address}});
    vec![
        bind(&other_server, "10.77.0.40"),
        bind(&bare, "10.77.0.42"),
        bind(&client(21), "10.77.0.41"),
        decline.clone(),
        decline,
        bind(&client(22), "10.77.0.41"),
        quarantine(22, "10.77.0.43"),
        quarantine(22, "10.77.0.40"),
        quarantine(22, "10.77.0.50"),
        quarantine(23, "10.77.0.150"),
        bind(&client(22), "10.77.0.43"),
        bind(&client(24), "10.77.0.44"),
        bind(&client(25), "10.77.0.45"),
        bind(&client(26), "10.77.0.46"),
        release(&client(24), "10.77.0.44"),
        // Not everybody knows of it: nobody else gets it.
        bind(&client(27), "10.77.0.44"),
        reclaim(256),
        bind(&client(27), "10.77.0.44"),
        release(&client(25), "10.77.0.45"),
        reclaim(u64::MAX),
        reclaim(u64::MAX),
        bind(&client(27), "10.77.0.44"),
        sent(26, "10.77.0.46", 1),
        sent(26, "10.77.0.46", u64::MAX),
        sent(26, "10.77.0.46", u64::MAX),
        end("10.77.0.44"),
        end("10.77.0.45"),
        end("10.77.0.45"),
        end("10.77.0.250"),
        bind(&client(25), "10.77.0.47"),
        bind(&client(25), "10.77.0.48"),
        json!({"remove_member": {"node": 7}}),
        reclaim(u64::MAX),
    ]
}

/// NICs that there are not, names that nobody has, and what is left of the deleted.
fn machines() -> Vec<Value> {
    let macs = |number: u8, macs: Value| machine(number, json!({"macs": macs}));
    let label = |machine: u8, set: Value, remove: Value| json!({"label_machine": {"machine": uuid(machine), "set": set, "remove": remove}});
    let user = |name: &str| {
        put(
            "user",
            json!({"name": name, "password_hash": "$argon2id$x"}),
        )
    };
    vec![
        macs(0x30, json!(["00:00:00:00:00:00"])),
        macs(0x31, json!(["ff:ff:ff:ff:ff:ff"])),
        macs(0x32, json!(["01:00:5e:00:00:01"])),
        macs(0x33, json!([mac(0x33), mac(0x33)])),
        macs(0x34, json!([mac(0x33)])),
        macs(0x34, json!([])),
        machine(0x35, json!({"name": "aabbccddeeff"})),
        machine(
            0x35,
            json!({"bootenv": "nowhere", "profiles": ["nobody", "nobody"],
            "options": {"12": "1.2.3.4", "43": "01:04:0a:00:00:01"}, "labels": {"a": "1"}}),
        ),
        machine(
            0x35,
            json!({"bootenv": "nowhere", "profiles": ["nobody"], "labels": {"b": "2"}}),
        ),
        put(
            "reservation",
            json!({"address": "10.77.0.70", "machine": uuid(0x35)}),
        ),
        bind(&client(0x35), "10.77.0.70"),
        label(0x35, json!({"rack": "r1"}), json!(["b"])),
        label(0x35, json!({"rack": "r1"}), json!([])),
        label(0x35, json!({"rack": "r1"}), json!(["rack"])),
        label(0x35, json!({"Räck": "r1"}), json!([])),
        label(0x36, json!({"rack": "r1"}), json!([])),
        json!({"lock_machine": {"machine": uuid(0x35), "reason": "db"}}),
        delete("machine", "m53"),
        label(0x35, json!({"rack": "r2"}), json!([])),
        json!({"unlock_machine": {"machine": uuid(0x35)}}),
        delete("machine", "m53"),
        // One of the same name, without its address.
        machine(0x35, json!({"uuid": uuid(0x37)})),
        bind(&client(0x35), "10.77.0.70"),
        delete("reservation", "10.77.0.70"),
        bind(&client(0x35), "10.77.0.70"),
        machine(0x38, json!({"uuid": uuid(0)})),
        put("settings", json!({"unknown_bootenv": "nowhere"})),
        user("bob"),
        user("bob/x"),
        json!({"add_token": {"hash": "0a".repeat(32), "user": "bob", "expires_at": u64::MAX}}),
        json!({"add_token": {"hash": "0b".repeat(32), "user": "eve", "expires_at": 5}}),
        delete("user", "bob"),
        delete("user", "admin"),
        put(
            "settings",
            json!({"decline_secs": 30, "boot_stall_secs": 60}),
        ),
    ]
}

/// What is written over a running install, and by what it ends.
fn installs() -> Vec<Value> {
    let bootenv = |name: &str, more: Value| {
        let mut bootenv = json!({"name": name, "kernel": "k", "initrds": ["i"], "installs": true});
        if let (Some(bootenv), Value::Object(more)) = (bootenv.as_object_mut(), more) {
            bootenv.extend(more);
        }
        put("bootenv", bootenv)
    };
    let order = |machine: u8, bootenv: &str| json!({"order_install": {"machine": uuid(machine), "bootenv": bootenv, "attempts": 2}});
    let site = |more: Value| machine(0x40, more);
    let open = |order: u64, number: u32, started: bool| {
        json!({"open_attempt": {"machine": uuid(0x40), "read": {"order": order, "number": number},
            "started": started, "node": 1}})
    };
    vec![
        artifact("k"),
        bootenv("deb", json!({})),
        bootenv(
            "deb",
            json!({"kernel_args": "a=x${nix}b 'c d' \"e\\f\" ".repeat(200)}),
        ),
        bootenv("lost", json!({"kernel": "gone", "initrds": ["k", "k"]})),
        bootenv(
            "tmpl",
            json!({"files": [{"path": "a//b", "template": "none"}]}),
        ),
        bootenv(
            "tmpl",
            json!({"files": [{"path": "a", "template": "none"}]}),
        ),
        bootenv("live", json!({"installs": false})),
        bootenv("local", json!({})),
        site(json!({"params": {"a": 1}})),
        order(0x40, "live"),
        order(0x40, "none"),
        order(0x40, "lost"),
        order(0x40, "deb"),
        delete("bootenv", "lost"),
        // As a site file says: its disk, the installer, something else.
        site(json!({"params": {"a": 1}, "bootenv": "lost"})),
        site(json!({"params": {"a": 2}, "bootenv": "lost", "labels": {"x": "y"}})),
        site(json!({"params": {"a": 1}})),
        order(0x40, "deb"),
        site(json!({"bootenv": "live"})),
        order(0x40, "tmpl"),
        json!({"lock_machine": {"machine": uuid(0x40), "reason": ""}}),
        json!({"cancel_install": {"machine": uuid(0x40)}}),
        json!({"cancel_install": {"machine": uuid(0x40)}}),
        order(0x40, "deb"),
        open(0, 0, false),
        // The order is the 128th entry.
        open(128 * 256, 0, false),
        open(128 * 256, 1, false),
        bind(&client(0x40), "10.77.0.80"),
        json!({"saw": {"node": 1, "seen": [
            {"machine": uuid(0x40), "at": 1, "step": {"offered": {"address": "10.77.0.80"}}},
            {"machine": uuid(0x40), "at": u64::MAX, "step": {"kernel": {"path": "k"}}},
            {"machine": uuid(0x41), "at": 5, "step": "stalled"}]}}),
        json!({"boot_stalled": {"machine": uuid(0x40), "node": 1}}),
        json!({"report": {"machine": uuid(0x40), "body": "up"}}),
        site(json!({"bootenv": "deb", "params": {"a": 3}})),
        open(128 * 256, 1, true),
        site(json!({"params": {"a": 3}})),
        delete("machine", "m64"),
        delete("artifact", "k"),
        delete("bootenv", "deb"),
        delete("artifact", "k"),
        json!({"report": {"machine": uuid(0x40), "body": "up"}}),
    ]
}

/// Names, texts and values of all lengths; bundles in which one is refused.
fn texts() -> Vec<Value> {
    let template =
        |name: &str, contents: &str| put("template", json!({"name": name, "contents": contents}));
    let param = |more: Value| put("param", more);
    vec![
        template("a b", ""),
        template(&"n".repeat(255), "{{ nothing"),
        template(&"n".repeat(256), ""),
        template("t", "\u{feff}{{ machine.name }}\r\n"),
        param(json!({"name": "p", "schema": {"type": "no type"}, "default": 7})),
        param(json!({"name": "p", "secure": true, "default_sealed": {"key": 1, "octets": "01"}})),
        param(json!({"name": "p", "secure": false})),
        put(
            "profile",
            json!({"name": "global", "params": {"p": {"deep": [null, 1.5, "x"]}}}),
        ),
        put(
            "profile",
            json!({"name": "secret", "sealed": {"p": {"key": 1, "octets": "02"}}}),
        ),
        json!({"add_key": {"id": 2, "key": "0a"}}),
        json!({"add_key": {"id": 2, "key": "0a"}}),
        json!({"drop_keys": {"below": 2}}),
        json!({"many": [template("one", "1"), template("two", "2")]}),
        json!({"many": [template("three", "3"), delete("template", "four")]}),
        json!({"many": [template("one", "1"), {"many": []}]}),
        json!({"many": [template("same", "1"), template("same", "2")]}),
        delete("profile", "secret"),
        json!({"alert": {"node": 1, "trouble": {"minority": {"since": 1, "until": 2}}}}),
        json!({"raise_schema": {"to": 9}}),
        json!({"raise_schema": {"to": 1}}),
    ]
}

/// What only holds at a revision.
fn conditions() -> Vec<RuleCase> {
    let machine = || machine(0x50, json!({"labels": {"a": "b"}}));
    let label = json!({"label_machine": {"machine": uuid(0x50), "set": {"a": "c"}, "remove": []}});
    let lock = json!({"lock_machine": {"machine": uuid(0x50), "reason": "x"}});
    let unlock = json!({"unlock_machine": {"machine": uuid(0x50)}});
    let cases = [
        (0, machine()),
        (0, machine()),
        (1, machine()),
        (1, label.clone()),
        (0, label),
    ];
    let more = [
        (1, lock.clone()),
        (0, lock),
        (9, unlock.clone()),
        (0, unlock),
    ];
    let end = json!({"end_lease": {"address": "10.77.0.48"}});
    let more = more
        .into_iter()
        .chain([(3, end.clone()), (0, end), (5, delete("machine", "m80"))]);
    let cases = cases.into_iter().chain(more);
    let case = |(revision, command)| RuleCase {
        if_match: Some(revision),
        ..case(1, command)
    };
    cases.map(case).collect()
}

/// Leases end, and what was held for somebody is free.
fn time_passes() -> Vec<RuleCase> {
    let expire = || json!("expire");
    let hour = 3600;
    let cases = [
        (5, expire()),
        (hour, expire()),
        (1, bind(&client(30), "10.77.0.47")),
        (
            1,
            json!({"correct_time": {"to": 1_800_000_000_000_u64 + 30 * hour * 1000}}),
        ),
        (1, json!({"correct_time": {"to": 5}})),
        (1, bind(&client(31), "10.77.0.1")),
        (100 * hour, expire()),
        (1, bind(&client(32), "10.77.0.1")),
        (1, json!("revoke_join_tokens")),
    ];
    let case = |(after, command)| case(after, command);
    cases.into_iter().map(case).collect()
}

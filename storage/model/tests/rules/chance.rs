//! A long log of everyday writes to a small site, where everything comes upon everything else. The same for
//! the same seed, in every version.

use serde_json::{Value, json};

use super::cases::{
    RuleCase, artifact, bind, case, client, delete, founding, mac, put, release, uuid,
};

/// Numbers that look random, the same everywhere (Steele and others, SplitMix64).
pub struct Chance(pub u64);

impl Chance {
    /// Below `end`.
    pub fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % end
    }

    pub fn number(&mut self, from: u8, to: u8) -> u8 {
        from + self.below(u64::from(to - from)) as u8
    }

    pub fn of<T: Clone>(&mut self, some: &[T]) -> T {
        some[self.below(some.len() as u64) as usize].clone()
    }
}

/// So many writes.
pub fn log(seed: u64, length: usize) -> Vec<RuleCase> {
    let mut chance = Chance(seed);
    let mut cases = vec![
        case(1, founding()),
        case(1, artifact("k")),
        case(1, subnet(&mut chance)),
    ];
    // More than history has room for.
    for letter in ["a", "b", "c", "d", "e"] {
        let large = json!({"name": "large", "contents": letter.repeat(15 << 20)});
        cases.push(case(1, put("template", large)));
    }
    let mut order = 0;
    while cases.len() < length {
        let after = match chance.below(40) {
            0 => 2000,
            1 => 300,
            some => some / 8,
        };
        let command = match chance.below(10) {
            0..6 => lease(&mut chance),
            6..9 => boot(&mut chance, order),
            _ => site(&mut chance),
        };
        if command.get("order_install").is_some() {
            order = (cases.len() as u64 + 1) * 256;
        }
        cases.push(case(after, command));
    }
    cases
}

/// One of 24 addresses: the first is the network, and some belong to nodes, routers and name servers.
fn address(chance: &mut Chance) -> String {
    format!("10.77.0.{}", chance.number(0, 24))
}

fn somebody(chance: &mut Chance) -> Value {
    let mut client = client(chance.number(1, 13));
    match chance.below(8) {
        0 => client["client_id"] = Value::Null,
        1 => client["mac"] = Value::Null,
        2 => client["lease_secs"] = json!(chance.of(&[10, 100, 100_000])),
        3 => client["traits"] = json!({"architectures": [7], "uuid": uuid(chance.number(1, 4))}),
        4 => client["relay"] = json!("01024131"),
        _ => {}
    }
    client
}

fn lease(chance: &mut Chance) -> Value {
    let (client, address) = (somebody(chance), address(chance));
    match chance.below(16) {
        0..8 => bind(&client, &address),
        8..11 => release(&client, &address),
        11 => json!({"decline": {"client": client, "address": address}}),
        12 => json!({"quarantine": {"client": client, "address": address, "node": 1}}),
        13 => json!({"reclaim": {"applied_by_all": chance.below(300_000)}}),
        14 => json!({"end_lease": {"address": address}}),
        _ => json!("expire"),
    }
}

/// The last order is of this revision.
fn boot(chance: &mut Chance, order: u64) -> Value {
    let machine = uuid(chance.number(1, 7));
    let step = chance.of(&[
        json!({"offered": {"address": "10.77.0.5"}}),
        json!({"loader": {"name": "snponly.efi"}}),
        json!({"script": {"boots": "deb", "revision": 5}}),
        json!({"script": {"boots": "hold", "revision": 5}}),
        json!({"kernel": {"path": "k"}}),
        json!("reported"),
    ]);
    let attempt = json!({"order": order, "number": chance.below(3)});
    match chance.below(12) {
        0 | 1 => {
            json!({"order_install": {"machine": machine, "bootenv": chance.of(&["deb", "old"])}})
        }
        2 => json!({"cancel_install": {"machine": machine}}),
        3 => {
            json!({"open_attempt": {"machine": machine, "read": attempt, "started": false, "node": 1}})
        }
        4 => json!({"report": {"machine": machine, "body": "up",
            "verdict": {"attempt": attempt, "status": "done"}, "node": 1}}),
        5 => json!({"lock_machine": {"machine": machine, "reason": chance.of(&["", "db"])}}),
        6 => json!({"unlock_machine": {"machine": machine}}),
        7 => json!({"label_machine": {"machine": machine, "set": {chance.of(&["a", "b"]): "1"},
            "remove": [chance.of(&["c", "d", "a"])]}}),
        8 => json!({"boot_stalled": {"machine": machine, "node": 1}}),
        _ => {
            let at = 1_800_000_000_000 + chance.below(4000) * 1000;
            json!({"saw": {"node": 1, "seen": [{"machine": machine, "at": at, "step": step}]}})
        }
    }
}

fn site(chance: &mut Chance) -> Value {
    let number = chance.number(1, 7);
    let machine = put(
        "machine",
        json!({"uuid": uuid(number), "name": format!("m{number}"), "macs": [mac(number), mac(chance.number(1, 13))],
            "bootenv": chance.of(&["local", "deb", "old", "none"]), "params": {"a": chance.below(3)}}),
    );
    let bootenv = |name: &str, kernel: &str| {
        put(
            "bootenv",
            json!({"name": name, "kernel": kernel, "installs": true}),
        )
    };
    let (reserved, owner) = (address(chance), chance.number(1, 13));
    let owner = chance.of(&[
        json!({"address": reserved, "mac": mac(owner)}),
        json!({"address": reserved, "machine": uuid(owner)}),
        json!({"address": reserved, "client_id": format!("01525400{owner:02x}")}),
        json!({"address": reserved, "uuid": uuid(owner)}),
    ]);
    match chance.below(14) {
        0..5 => machine,
        5 => delete("machine", &format!("m{number}")),
        6..9 => put("reservation", owner),
        9 => delete("reservation", &reserved),
        10 => bootenv("deb", chance.of(&["k", "gone"])),
        11 => bootenv("old", "k"),
        12 => delete("bootenv", chance.of(&["deb", "old"])),
        _ => subnet(chance),
    }
}

fn subnet(chance: &mut Chance) -> Value {
    let class = json!({"name": "uefi", "match": {"architectures": [7]}, "pools": ["10.77.0.20-10.77.0.23"]});
    put(
        "subnet",
        json!({"name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.1-10.77.0.15"],
            "routers": [format!("10.77.0.{}", chance.number(1, 4))], "dns_servers": ["10.77.0.4"],
            "lease_secs": chance.of(&[60, 600]), "mode": chance.of(&["full", "full", "reserved-only"]),
            "match": chance.of(&["auto", "mac", "client-id"]), "classes": chance.of(&[json!([]), json!([class])])}),
    )
}

//! Subnets, their classes and reservations.

use super::*;

#[test]
fn subnets_do_not_overlap_and_hold_their_pools() {
    let mut log = ObjectLog::default();
    log.apply(subnet("a", "10.0.0.0/24", &["10.0.0.10-10.0.0.20"]));
    for (cidr, pools, expected) in [
        ("10.0.0.0/16", &[][..], "conflict"),
        ("10.0.0.128/25", &[], "conflict"),
        ("10.0.0.0/24", &[], "conflict"),
        ("10.0.1.1/24", &[], "invalid"),
        ("10.0.1.0/24", &["10.0.2.1-10.0.2.9"], "invalid"),
        ("10.0.1.0/24", &["10.0.1.0-10.0.1.9"], "invalid"),
        ("10.0.1.0/24", &["10.0.1.9-10.0.1.255"], "invalid"),
        (
            "10.0.1.0/24",
            &["10.0.1.1-10.0.1.9", "10.0.1.9-10.0.1.19"],
            "invalid",
        ),
        (
            "10.0.1.0/24",
            &["10.0.1.1-10.0.1.19", "10.0.1.5-10.0.1.9"],
            "invalid",
        ),
        (
            "10.0.1.0/24",
            &["10.0.1.5-10.0.1.9", "10.0.1.1-10.0.1.19"],
            "invalid",
        ),
        (
            "10.0.1.0/24",
            &["10.0.1.1-10.0.1.9", "10.0.1.10-10.0.1.19"],
            "ok",
        ),
        ("10.0.2.0/31", &["10.0.2.0-10.0.2.1"], "ok"),
    ] {
        let name = format!("s{}", cidr.replace(['.', '/'], "-"));
        assert_eq!(
            code(log.put(PutMode::Apply, subnet(&name, cidr, pools))),
            expected,
            "{cidr} {pools:?}"
        );
    }
    // Nor by growing.
    let grown = subnet("a", "10.0.0.0/16", &[]);
    assert_eq!(code(log.put(PutMode::Apply, grown)), "conflict");
}

#[test]
fn classes_have_names_and_pools_of_their_own() {
    let mut log = ObjectLog::default();
    let rows = [
        (
            json!([{"name": "a", "pools": ["10.0.0.20-10.0.0.29"]}, {"name": "b"}]),
            "ok",
        ),
        (json!([{"name": "a"}, {"name": "a"}]), "invalid"),
        (json!([{"name": ""}]), "invalid"),
        (json!([{"name": "a", "lease_secs": 0}]), "invalid"),
        (
            json!([{"name": "a", "pools": ["10.0.0.15-10.0.0.29"]}]),
            "invalid",
        ),
        (
            json!([{"name": "a", "pools": ["10.0.1.1-10.0.1.9"]}]),
            "invalid",
        ),
    ];
    for (classes, expected) in rows {
        let Object::Subnet(mut lab) = subnet("lab", "10.0.0.0/24", &["10.0.0.10-10.0.0.19"]) else {
            panic!("a subnet");
        };
        lab.classes = serde_json::from_value(classes.clone()).expect("classes");
        let outcome = log.put(PutMode::Apply, Object::Subnet(lab));
        assert_eq!(code(outcome), expected, "{classes}");
    }
}

#[test]
fn a_reservation_has_one_owner() {
    let mut log = ObjectLog::default();
    let reservation = |mac, client_id, machine| {
        Object::Reservation(Reservation {
            address: [10, 0, 0, 9].into(),
            mac,
            client_id,
            machine,
            uuid: None,
            circuit_id: None,
            remote_id: None,
            ..Reservation::default()
        })
    };
    let by = |mut owner: serde_json::Value| {
        owner["address"] = json!("10.0.0.9");
        Object::Reservation(serde_json::from_value(owner).expect("a reservation"))
    };
    for (object, expected) in [
        (reservation(None, None, None), "invalid"),
        (
            reservation(Some(mac(1)), Some(Octets(vec![1])), None),
            "invalid",
        ),
        (
            reservation(Some(mac(1)), None, Some(Uuid::nil())),
            "invalid",
        ),
        (reservation(Some(mac(1)), None, None), "ok"),
        (by(json!({"uuid": Uuid::nil()})), "ok"),
        (by(json!({"circuit_id": "Gi1/0/1"})), "ok"),
        (
            by(json!({"circuit_id": "Gi1/0/1", "remote_id": "0x00ff"})),
            "ok",
        ),
        (
            by(json!({"uuid": Uuid::nil(), "remote_id": "leaf1"})),
            "invalid",
        ),
    ] {
        assert_eq!(code(log.put(PutMode::Apply, object)), expected);
    }
}

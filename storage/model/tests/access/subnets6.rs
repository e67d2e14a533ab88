//! Who may read and write IPv6 subnets, and which ones are refused.

use muster_model::access::{AccessTarget, Verb};
use muster_model::{Command, ObjectKind};
use serde_json::{Value, json};

use super::{change, delete, eve, put, racks};

fn subnet6(name: &str, mut fields: Value) -> Command {
    fields["name"] = name.into();
    put("subnet6", fields)
}

fn lab() -> Command {
    subnet6(
        "lab",
        json!({"cidr": "2001:db8:77::/64", "service_address": "2001:db8:77::10"}),
    )
}

#[test]
fn rules_of_older_versions_read_ipv6_subnets_but_do_not_write_them() {
    let mut site = racks();
    for (rules, reads, writes) in [
        ("read machines", false, false),
        ("admin subnets", true, false),
        ("write *", true, false),
        ("write subnets6", true, true),
        ("admin *", true, true),
    ] {
        let permissions = eve(&mut site, rules);
        let may = |verb| permissions.may(verb, &AccessTarget::all(ObjectKind::Subnet6));
        assert_eq!(
            (may(Verb::Read), may(Verb::Write)),
            (reads, writes),
            "{rules}"
        );
    }
}

#[test]
fn only_administrators_change_a_virtual_ip() {
    let mut site = racks();
    site.run(lab());
    let permissions = eve(&mut site, "write,delete subnets6; read *");
    for (command, is_allowed) in [
        (
            change(&site, "subnet6", "lab", json!({"lease_secs": 60})),
            true,
        ),
        (subnet6("new", json!({"cidr": "2001:db8:78::/64"})), true),
        (
            change(
                &site,
                "subnet6",
                "lab",
                json!({"service_address": "2001:db8:77::20"}),
            ),
            false,
        ),
        (subnet6("lab", json!({"cidr": "2001:db8:77::/64"})), false),
        (
            subnet6(
                "new",
                json!({"cidr": "2001:db8:78::/64", "service_address": "2001:db8:78::10"}),
            ),
            false,
        ),
        (delete("subnet6", "lab"), false),
    ] {
        assert_eq!(
            permissions.check(&site.state, &command).is_ok(),
            is_allowed,
            "{command:?}"
        );
    }
}

#[test]
fn mistakes_are_refused_with_their_cause() {
    let mut site = racks();
    site.run(lab());
    let cidr = "2001:db8:78::/64";
    for (fields, cause) in [
        (json!({"cidr": "2001:db8:78::/112"}), "is not a /64"),
        (json!({"cidr": "2001:db8:78::/48"}), "is not a /64"),
        (
            json!({"cidr": "2001:db8:78::1/64"}),
            "write 2001:db8:78::/64",
        ),
        (
            json!({"cidr": "fe80::/64"}),
            "not a global or unique local prefix",
        ),
        (
            json!({"cidr": "2001:DB8:77:0::/64"}),
            "is that of subnet6 `lab`",
        ),
        (
            json!({"cidr": cidr, "service_address": "2001:db8:77::20"}),
            "is not inside",
        ),
        (
            json!({"cidr": cidr, "service_address": "[2001:db8:78::]"}),
            "anycast address",
        ),
        (
            json!({"cidr": cidr, "service_address": "2001:db8:78:0:5054:ff:fe00:1"}),
            "NIC 52:54:00:00:00:01",
        ),
        (
            json!({"cidr": cidr, "domain_name": "lab..example"}),
            "is not a domain",
        ),
        (json!({"cidr": cidr, "lease_secs": 0}), "at least 1"),
    ] {
        let refusal = site
            .try_run(subnet6("new", fields))
            .unwrap_err()
            .to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

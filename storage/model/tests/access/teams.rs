//! Teams stay apart: the user has rack `r1`, and reaches nothing of rack `r2` by a name, an address or content.

use muster_model::Command;
use muster_model::command::{JobCommand, JobOrder};
use serde_json::{Value, json};

use super::{change, delete, eve, put, racks};
use crate::site::ModelSite;

const TEAM: &str = "write,power machines rack=r1; write reservations rack=r1; write expected";
const NEW_UUID: &str = "6f1c2a9e-3b7d-4c58-9a10-2d4e8b7f5c31";

fn bmc(address: &str) -> Value {
    json!({"address": address, "user": "root", "password_sealed": {"key": 1, "octets": "01"}})
}

#[rustfmt::skip]
fn site() -> ModelSite {
    let mut site = racks();
    let theirs = json!({"rack": "r2", "serial": "7XK2Q53"});
    site.run(change(&site, "machine", "m2", json!({"bmc": bmc("10.0.1.2"), "labels": theirs})));
    let m2 = site.state.machine("m2").unwrap().uuid;
    for (kind, fields) in [
        ("zone", json!({"name": "a.example"})),
        ("zone", json!({"name": "b.example"})),
        ("subnet", json!({"name": "lab", "cidr": "10.0.0.0/16", "dns_servers": ["10.0.0.53"]})),
        ("machine", json!({"name": "www.b.example", "macs": ["52:54:00:00:00:08"], "labels": {"rack": "r2"}})),
        ("reservation", json!({"address": "10.0.0.2", "machine": m2, "name": "shop"})),
        ("reservation", json!({"address": "10.0.1.2", "mac": "52:54:00:00:01:02"})),
        ("reservation", json!({"address": "10.0.0.3", "mac": "52:54:00:00:00:03", "name": "kept"})),
        ("expected", json!({"name": "later", "serial": "9ZZ4B11", "address": "10.0.0.9", "bmc": bmc("10.0.1.9"),
            "labels": {"rack": "r2"}})),
    ] {
        site.run(put(kind, fields));
    }
    site
}

fn check(site: &mut ModelSite, cases: Vec<(&str, Command, &str)>) {
    for (rules, command, expected) in cases {
        let decided = eve(site, rules).check(&site.state, &command);
        let said = decided.map_or_else(|denied| denied.to_string(), |()| "allowed".to_owned());
        assert!(said.contains(expected), "{rules}: {command:?}: {said}");
    }
}

fn new_machine(name: &str, rack: &str) -> Command {
    let macs = ["52:54:00:00:00:03"];
    let fields = json!({"name": name, "uuid": NEW_UUID, "macs": macs, "labels": {"rack": rack}});
    put("machine", fields)
}

#[test]
#[rustfmt::skip]
fn no_name_or_address_reaches_another_team() {
    let mut site = site();
    let own = site.state.machine("m1").unwrap().uuid;
    let new = |name| new_machine(name, "r1");
    let m1 = |fields| change(&site, "machine", "m1", fields);
    let reserve = |address: &str, name: &str| put("reservation", json!({"address": address, "machine": own, "name": name}));
    let expect = |name: &str, serial: &str| put("expected", json!({"name": name, "serial": serial, "labels": {"rack": "r1"}}));
    let cases = vec![
        (TEAM, new("M2"), "host name"),
        (TEAM, new("m2.x"), "host name"),
        (TEAM, new("m2.a.example"), "host name"),
        (TEAM, new("www"), "host name"),
        (TEAM, new("Shop"), "host name"),
        (TEAM, new("later"), "host name"),
        (TEAM, new("wpad"), "host name"),
        (TEAM, new("10.0.0.2"), "host name"),
        (TEAM, new("www.a.example"), "allowed"),
        (TEAM, new("m1.x"), "allowed"),
        (TEAM, new("kept"), "allowed"),
        ("write machines", new("M2"), "allowed"),

        (TEAM, reserve("10.0.0.7", "M2"), "host name"),
        (TEAM, reserve("10.0.0.7", "shop"), "host name"),
        (TEAM, reserve("10.0.0.9", "m1"), "the address"),
        (TEAM, reserve("10.0.1.9", "m1"), "the address"),
        (TEAM, reserve("10.0.0.53", "m1"), "the address"),
        (TEAM, reserve("10.0.0.7", "m1"), "allowed"),

        (TEAM, m1(json!({"bmc": bmc("10.0.1.2")})), "the BMC"),
        (TEAM, m1(json!({"bmc": bmc("https://10.0.1.2:443/")})), "the BMC"),
        (TEAM, m1(json!({"bmc": bmc("52:54:00:00:01:02")})), "the BMC"),
        (TEAM, m1(json!({"bmc": bmc("10.0.1.9")})), "the BMC"),
        (TEAM, m1(json!({"bmc": bmc("10.0.1.2:6230")})), "allowed"),
        (TEAM, m1(json!({"bmc": bmc("10.0.1.20")})), "allowed"),
        (TEAM, m1(json!({"macs": ["52:54:00:00:01:02"]})), "the MAC"),

        (TEAM, m1(json!({"labels": {"rack": "r1", "serial": "7xk2q53"}})), "the serial"),
        (TEAM, m1(json!({"labels": {"rack": "r1", "serial": "9ZZ4B11"}})), "the serial"),
        (TEAM, m1(json!({"labels": {"rack": "r1", "serial": "5AB7C22"}})), "allowed"),
        (TEAM, expect("m7", "7XK2Q53"), "the serial"),
        (TEAM, expect("LATER", "5AB7C22"), "host name"),
        (TEAM, expect("m7", "5AB7C22"), "allowed"),
    ];
    check(&mut site, cases);
}

#[test]
#[rustfmt::skip]
fn no_further_mac_reaches_another_team() {
    let mut site = site();
    let own = site.state.machine("m1").unwrap().uuid;
    let theirs = site.state.machine("m2").unwrap().macs.clone();
    let reserve = |macs: Value, groups: Value| {
        put("reservation", json!({"address": "10.0.0.7", "machine": own, "other_macs": macs, "groups": groups}))
    };
    let addresses = "write machines rack=r1; write reservations";
    let cases = vec![
        (TEAM, reserve(json!(theirs), json!([])), "on all reservations"),
        (TEAM, reserve(json!(["52:54:00:00:07:07"]), json!([])), "on all reservations"),
        (TEAM, reserve(json!([]), json!(["g"])), "allowed"),
        (addresses, reserve(json!(theirs), json!([])), "allowed"),
        (addresses, reserve(json!(theirs), json!(["g"])), "`options` of"),
    ];
    check(&mut site, cases);

    site.run(reserve(json!(theirs), json!([])));
    let edit = |fields| change(&site, "reservation", "10.0.0.7", fields);
    let cases = vec![
        (TEAM, edit(json!({"description": "new"})), "allowed"),
        (TEAM, edit(json!({"groups": ["g"]})), "`options` of"),
    ];
    check(&mut site, cases);
}

#[test]
#[rustfmt::skip]
fn a_clash_that_is_stored_hinders_no_other_change() {
    let mut site = site();
    site.run(new_machine("M2", "r1"));
    site.run(change(&site, "machine", "M2", json!({"bmc": bmc("10.0.1.2")})));
    let edit = change(&site, "machine", "M2", json!({"description": "new"}));
    check(&mut site, vec![(TEAM, edit, "allowed")]);
}

#[test]
#[rustfmt::skip]
fn an_expected_machine_holds_only_what_it_has_now() {
    let mut site = site();
    site.run(change(&site, "expected", "later", json!({"address": "10.0.0.8"})));
    let own = site.state.machine("m1").unwrap().uuid;
    let reserve = |address: &str| put("reservation", json!({"address": address, "machine": own}));
    check(&mut site, vec![(TEAM, reserve("10.0.0.8"), "the address"), (TEAM, reserve("10.0.0.9"), "allowed")]);
    site.run(delete("expected", "later"));
    check(&mut site, vec![(TEAM, reserve("10.0.0.8"), "allowed"), (TEAM, new_machine("later", "r1"), "allowed")]);
}

#[test]
#[rustfmt::skip]
fn a_new_machine_comes_with_its_reservation() {
    let reserve = || put("reservation", json!({"address": "10.0.0.7", "machine": NEW_UUID}));
    let both = |rack| Command::Many(vec![new_machine("m3", rack), reserve()]);
    let cases = vec![
        (TEAM, both("r1"), "allowed"),
        (TEAM, both("r2"), "lacks"),
        (TEAM, reserve(), "lacks"),
        ("write machines rack=r1", both("r1"), "`write` on reservations"),
    ];
    check(&mut site(), cases);
}

#[test]
#[rustfmt::skip]
fn the_params_of_an_order_name_only_templates_that_may_be_used() {
    let mut site = racks();
    site.run(put("task", json!({"name": "hello", "script": "true"})));
    let own = site.state.machine("m1").unwrap().uuid;
    let order = |hook: Value| {
        let params = [("hook".to_owned(), hook)].into();
        Command::from(JobCommand::Order(JobOrder { name: "hello".into(), machines: vec![own], params, ..JobOrder::default() }))
    };
    let rules = "write,run machines rack=r1; use tasks; use templates name:t1";
    let cases = vec![
        (rules, order(json!("t2")), "`use` on templates/t2"),
        (rules, order(json!([{"late": "t2"}])), "`use` on templates/t2"),
        (rules, order(json!("t1")), "allowed"),
        (rules, order(json!("any text")), "allowed"),
    ];
    check(&mut site, cases);
}

#[test]
#[rustfmt::skip]
fn content_deletes_only_what_the_user_may_delete() {
    let mut site = racks();
    site.run(put("content", json!({"name": "c", "version": "1.0.0", "tasks": [{"name": "t", "script": "true"}]})));
    site.run(put("content", json!({"name": "d", "version": "1.0.0", "templates": [{"name": "x", "contents": ""}]})));
    let emptied = || put("content", json!({"name": "c", "version": "2.0.0"}));
    let (old, named) = ("write,delete *", "write,delete *; delete tasks");
    let cases = vec![
        (old, delete("content", "c"), "`delete` on tasks/t"),
        (old, emptied(), "`delete` on tasks/t"),
        (old, delete("content", "d"), "allowed"),
        (named, delete("content", "c"), "allowed"),
        (named, emptied(), "allowed"),
        ("delete content; write machines", delete("content", "d"), "`delete` on templates/x"),
    ];
    check(&mut site, cases);
}

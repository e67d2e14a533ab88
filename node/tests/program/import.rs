//! Machines from sheets, and lists as sheets.

use std::fs;

use serde_json::{Value, json};

use crate::process::Operator;
use crate::process::workstation::{Workstation, WorkstationSite};

const PASSWORD: &str = "seven-green-herons";

/// No BMC is there. With MACs or a serial, the import does not need one.
const RACK: &str = "Delivery of March\n\n\
    Hostname;MAC Address;IP;Service Tag;Rack;iDRAC IP;iDRAC User;iDRAC Password;Price\n\
    web1;52-54-00-00-00-51;10.77.0.51;7XK2Q51;r12;127.0.0.1:9;root;seven-green-herons;9\n\
    ;;;;;;;;\n\
    web2;;10.77.0.52;7XK2Q52;r12;127.0.0.2:9;root;seven-green-herons;9\n";

fn site() -> (Workstation, WorkstationSite) {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    Operator::of(&site.dir).apply("{kind: subnet, name: lab, cidr: 10.77.0.0/24}");
    (desk, site)
}

fn json(desk: &Workstation, line: &str) -> Value {
    let output = desk.command(&format!("{line} -o json")).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

fn import(desk: &Workstation, text: &str, flags: &str, code: i32, part: &str) -> String {
    fs::write(desk.path("sheet.csv"), text).unwrap();
    desk.check(&format!("machines import sheet.csv {flags}"), code, part)
}

#[test]
fn a_sheet_is_tried_and_imported_once_and_no_password_shows() {
    let (desk, _site) = site();
    let mut said = import(&desk, RACK, "--dry-run", 0, "3 created");
    for part in [
        "bmc.password",
        "not read",
        "row 3 names the columns",
        "muster expected list",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    said += &import(&desk, RACK, "--dry-run -o json", 0, "bmc.address");
    desk.check("machines get web1", 3, "");

    said += &import(&desk, RACK, "", 0, "3 created");
    let machine = json(&desk, "machines get web1");
    assert_eq!(machine["macs"], json!(["52:54:00:00:00:51"]));
    assert_eq!(
        machine["labels"],
        json!({"rack": "r12", "serial": "7XK2Q51"})
    );
    desk.done("reservations get 10.77.0.51");
    desk.check("machines get web2", 3, "");
    desk.check("expected get web2", 0, "7XK2Q52");

    said += &import(&desk, RACK, "", 0, "0 created, 0 changed, 3 unchanged");
    assert_eq!(
        json(&desk, "machines get web1")["revision"],
        machine["revision"]
    );
    said += &import(
        &desk,
        &RACK.replacen("herons", "herons2", 1),
        "",
        0,
        "1 changed",
    );
    for line in [
        "machines get web1",
        "expected get web2",
        "audit export",
        "events list -o json",
        "history machine web1 --diff",
        "machines list -o csv --fields name,bmc",
    ] {
        said += &desk.done(line);
    }
    said += &fs::read_to_string(desk.path("lab.log")).unwrap();
    assert!(!said.contains(PASSWORD), "{said}");
}

#[test]
fn a_dry_run_shows_the_values_that_change_but_no_password() {
    let (desk, _site) = site();
    import(&desk, RACK, "", 0, "3 created");
    let moved = RACK.replace("r12", "r13");
    import(&desk, &moved, "--dry-run", 0, "labels.rack: r12 -> r13");
    let rotated = RACK.replace(PASSWORD, "eight-grey-herons");
    for flags in ["--dry-run", "--dry-run -o json"] {
        let said = import(&desk, &rotated, flags, 0, "bmc.password");
        assert!(!said.contains("herons"), "{said}");
    }
}

#[test]
fn faults_of_the_sheet_and_of_the_site_are_reported_together() {
    let (desk, _site) = site();
    import(&desk, "name,mac\nm1,525400000061\n", "", 0, "1 created");
    let text =
        "name,mac\nm2,52:54:00:bb:00:0\nm3,525400000061\nm4,525400000064\nm5,525400000064\nm6,\n";
    let said = import(&desk, text, "", 1, "nothing was imported");
    for (row, has_fault) in [(2, true), (3, true), (4, false), (5, true), (6, true)] {
        let is_named = said.contains(&format!("row {row}: "));
        assert_eq!(is_named, has_fault, "row {row}: {said}");
    }
    desk.check("machines get m4", 3, "");
}

#[test]
fn one_wrong_row_stops_the_whole_sheet() {
    let (desk, _site) = site();
    import(
        &desk,
        "name,mac,serial,ip\nm1,525400000061,7XK1,10.77.0.61\n7xk2,525400000062\n",
        "",
        0,
        "3 created",
    );
    for (row, part) in [
        ("m3,5.254E+11", "as text"),
        ("m3,525400000061", "m1"),
        ("m 3,525400000063", "name"),
        ("m3", "needs a MAC"),
        ("m3,,7xk1", "belongs to machine `m1`"),
        (",525400000063,7XK2", "`7xk2`, which is taken"),
        ("m3,525400000063,,10.77.0.61", "reserved for another"),
    ] {
        let text = format!("name,mac,serial,ip\ngood,525400000070\n{row}\n");
        let said = import(&desk, &text, "", 1, part);
        assert!(said.contains("row 3: "), "{said}");
        desk.check("machines get good", 3, "");
    }
}

#[test]
fn a_later_sheet_adds_to_what_is_known() {
    let (desk, _site) = site();
    import(&desk, RACK, "", 0, "");
    let later = "S/N,NIC1,Admin IP\n7xk2q52,525400000052,\n7XK2Q51,525400000061,10.77.0.61\n";
    import(&desk, later, "", 0, "");
    assert_eq!(json(&desk, "expected list"), json!([]));
    let machine = json(&desk, "machines get web2");
    assert_eq!(machine["labels"]["rack"], "r12");
    assert_eq!(machine["bmc"]["address"], "127.0.0.2:9");
    assert_eq!(
        json(&desk, "machines get web1")["macs"],
        json!(["52:54:00:00:00:51", "52:54:00:00:00:61"])
    );
    for (address, code) in [("10.77.0.51", 3), ("10.77.0.52", 0), ("10.77.0.61", 0)] {
        desk.check(&format!("reservations get {address}"), code, "");
    }
    import(&desk, later, "", 0, "0 created, 0 changed");
    // The password of the expected machine has come along.
    import(
        &desk,
        "name,bmc password\nweb2,seven-green-herons\n",
        "",
        0,
        "0 changed",
    );
}

#[test]
fn the_nodes_of_a_chassis_are_machines_of_their_own() {
    let (desk, _site) = site();
    let chassis = "serial,mac\nCH7,525400000051\nCH7,525400000052\n";
    import(&desk, chassis, "", 0, "2 created");
    import(&desk, chassis, "", 0, "2 unchanged");
    desk.check("machines get m-525400000052", 0, "CH7");
    let third = "name,serial,mac\nn3,CH7,525400000053\n";
    import(&desk, third, "", 0, "1 created");
    import(&desk, "serial,rack\nCH7,r1\n", "", 1, "several machines");
}

#[test]
fn a_later_row_with_another_nic_and_bmc_is_a_further_node() {
    let (desk, _site) = site();
    for (mac, bmc, result) in [
        ("525400000051", "127.0.0.1:9", "1 created"),
        ("525400000052", "ipmi://127.0.0.1:9", "1 changed"),
        ("525400000053", "127.0.0.2:9", "1 created"),
    ] {
        let row = format!("CH7,{mac},{bmc},root,{PASSWORD}");
        let text = format!("serial,mac,bmc,user,password\n{row}\n");
        import(&desk, &text, "", 0, result);
    }
}

#[test]
fn bmc_set_takes_the_url_of_a_driver_as_a_sheet_does() {
    let (desk, _site) = site();
    import(&desk, RACK, "", 0, "");
    fs::write(desk.path("password"), PASSWORD).unwrap();
    let address = "--address idrac-virtualmedia://127.0.0.1:9";
    let set = format!("machines bmc set web1 {address} --user root --password-file password");
    desk.check(&set, 0, "");
    desk.check("machines get web1", 0, "redfish://127.0.0.1:9");
}

#[test]
fn an_export_has_no_formula_and_is_imported_unchanged() {
    let (desk, site) = site();
    import(&desk, RACK, "", 0, "");
    for (at, text) in ["=1+1", "@SUM(A1)", "-2;+3", "'=x", "'t is \"so\", and; on"]
        .iter()
        .enumerate()
    {
        let machine = json!({
            "kind": "machine", "name": format!("m{at}"), "macs": [format!("52:54:00:00:01:0{at}"), format!("52:54:00:00:02:0{at}")],
            "description": format!("{text}\nmore"), "labels": {"owner": text, "rack": "r1"},
        });
        Operator::of(&site.dir).apply(&machine.to_string());
    }
    for fields in [
        "",
        "--fields name,macs,description,labels.owner,labels.serial,bmc.address",
        "--fields name,labels",
    ] {
        let text = desk.done(&format!("machines list -o csv {fields}"));
        let mut cells = text
            .split([',', ';', '\n'])
            .map(|it| it.trim_start_matches(['"', ' ']));
        assert!(
            !cells.any(|it| it.starts_with(['=', '+', '-', '@'])),
            "{text}"
        );
        import(&desk, &text, "", 0, "0 created, 0 changed");
    }
}

#[test]
fn the_networks_of_stacki_become_subnets_that_are_off() {
    let (desk, _site) = site();
    let networks = "NETWORK,ADDRESS,MASK,GATEWAY,MTU,ZONE,DNS,PXE\nprivate,10.78.0.0,255.255.0.0,10.78.0.1,9000,lab,False,True\n";
    import(&desk, networks, "", 0, "mode: full");
    assert_eq!(json(&desk, "subnets get private")["mode"], "off");
    import(&desk, networks, "", 0, "1 unchanged");
}

#[test]
fn a_sheet_gives_no_more_permissions() {
    let (desk, site) = site();
    Operator::of(&site.dir).apply("{kind: user, name: ops, roles: [operator]}");
    let token = desk.command("users token ops").output().unwrap().stdout;
    let by = format!(
        "--endpoint {} --ca-file lab/ca.pem --token {}",
        site.url,
        String::from_utf8_lossy(&token)
    );
    import(&desk, RACK, &by, 1, "power");
    desk.check("machines get web1", 3, "");
    import(&desk, "name,mac\nweb1,525400000051\n", &by, 0, "1 created");
}

//! `muster import netbox` against a server that fails in ways in which a real NetBox does not on demand.

mod long;

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use reqwest::Url;
use serde_json::{Value, json};

use crate::process::workstation::Workstation;

const TOKEN: &str = "nbt_key.hush";
const DEVICES: usize = 5;
const PAGE: usize = 2;

/// Changes the page that begins after the second device: it gets the page, and returns the status and the body.
type PageFault = fn(Value) -> (&'static str, String);

/// The objects that a request chooses, in the order of their ids.
type Lists = fn(&Url) -> Vec<Value>;

struct FaultyNetbox {
    url: String,
    fault: Arc<Mutex<Option<PageFault>>>,
}

impl FaultyNetbox {
    fn start(lists: Lists) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            fault: Arc::default(),
        };
        let fault = Arc::clone(&server.fault);
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let (status, body) = answer(&head, lists, *fault.lock().unwrap());
                let length = body.len();
                let head = format!(
                    "connection: close\r\nlocation: /login/?next=x\r\ncontent-length: {length}"
                );
                write!(stream, "HTTP/1.1 {status}\r\n{head}\r\n\r\n{body}").unwrap();
            }
        });
        server
    }
}

fn answer(head: &[String], lists: Lists, fault: Option<PageFault>) -> (&'static str, String) {
    if !head.contains(&format!("authorization: Bearer {TOKEN}")) {
        let body = json!({"detail": "Authentication credentials were not provided."});
        return ("403 Forbidden", body.to_string());
    }
    let path = head[0].split(' ').nth(1).unwrap();
    let url = Url::parse(&format!("http://netbox{path}")).unwrap();
    let after = url.query_pairs().find(|(name, _)| name == "id__gt");
    let after: usize = after.unwrap().1.parse().unwrap();
    let mut all = lists(&url);
    all.retain(|object| object["id"].as_u64() > Some(after as u64));
    let page = json!({"count": all.len(), "results": all[..all.len().min(PAGE)]});
    match fault.filter(|_| after == PAGE) {
        Some(fault) => fault(page),
        None => ("200 OK", page.to_string()),
    }
}

/// Devices with one interface each, and nothing else.
fn bare_devices(url: &Url) -> Vec<Value> {
    match url.path() {
        "/api/dcim/devices/" => (1..=DEVICES).map(device).collect(),
        "/api/dcim/interfaces/" => (1..=DEVICES).map(interface).collect(),
        _ => Vec::new(),
    }
}

/// The device `m1` has the address of the node, and `m2` is the router. The prefix has its site only through its VLAN.
/// Its IP range has another role than `dhcp`.
fn site_with_node_and_router(url: &Url) -> Vec<Value> {
    let asks = |name: &str, value: &str| {
        url.query_pairs()
            .any(|pair| pair == (name.into(), value.into()))
    };
    let address = |id: usize| {
        let tags = if id == 2 {
            json!([{"slug": "gateway"}])
        } else {
            json!([])
        };
        let mut address = json!({"id": id, "address": format!("127.0.0.{id}/24"), "status": {"value": "dhcp"}, "tags": tags});
        if id <= DEVICES {
            address["assigned_object_type"] = "dcim.interface".into();
            address["assigned_object_id"] = id.into();
        }
        address
    };
    match url.path() {
        "/api/ipam/vlans/" if asks("site", "fra") => vec![json!({"id": 7})],
        "/api/ipam/prefixes/" if asks("site_id", "null") => vec![json!({
            "id": 1, "prefix": "127.0.0.0/24", "vlan": {"id": 7}, "status": {"value": "active"}, "description": "",
        })],
        "/api/ipam/ip-addresses/" if asks("parent", "127.0.0.0/24") => {
            (1..=9).map(address).collect()
        }
        "/api/ipam/ip-ranges/" if !asks("role", "dhcp") => vec![json!({
            "id": 1, "start_address": "127.0.0.9/24", "end_address": "127.0.0.20/24", "status": {"value": "active"},
        })],
        _ => bare_devices(url),
    }
}

fn device(id: usize) -> Value {
    json!({
        "id": id, "name": format!("m{id}"), "description": "", "status": {"value": "active"}, "site": {"slug": "fra"},
        "role": {"slug": "server"}, "device_type": {"slug": "r650"}, "serial": "", "tags": [], "interface_count": 1,
    })
}

fn interface(id: usize) -> Value {
    json!({
        "id": id, "device": {"id": id}, "name": "eth0", "type": {"value": "1000base-t"}, "mgmt_only": false,
        "mac_address": format!("52:54:00:00:01:0{id}"), "count_ipaddresses": 0,
    })
}

#[test]
fn a_page_that_fails_leaves_the_files_of_the_last_import() {
    let (user, server) = (Workstation::new(), FaultyNetbox::start(bare_devices));
    let import = format!(
        "NETBOX_TOKEN={TOKEN} import netbox {}/api/ --out out",
        server.url
    );
    user.check(&import, 0, "machines: 5");
    let machines = || fs::read_to_string(user.path("out/machines.yaml")).unwrap();
    let before = machines();

    let faults: [(PageFault, &str); 7] = [
        (
            |_| ("500 Internal Server Error", String::new()),
            "answers 500",
        ),
        (|_| ("302 Found", String::new()), "redirects to /login/;"),
        (
            |_| ("200 OK", "<html>Sign in</html>".to_owned()),
            "no list of NetBox",
        ),
        (
            |page| ("200 OK", page.to_string()[..100].to_owned()),
            "cut off",
        ),
        (
            |_| ("200 OK", json!({"count": 3, "results": []}).to_string()),
            "do not add up",
        ),
        (
            |_| {
                (
                    "200 OK",
                    json!({"count": 5, "results": [device(1)]}).to_string(),
                )
            },
            "do not add up",
        ),
        (
            |_| {
                (
                    "403 Forbidden",
                    json!({"detail": "Token expired"}).to_string(),
                )
            },
            "(Token expired)",
        ),
    ];
    for (fault, expected) in faults {
        *server.fault.lock().unwrap() = Some(fault);
        let said = user.check(&import, 1, expected);
        assert!(said.contains("nothing is written"), "{said}");
        assert!(!said.contains("hush"), "{said}");
        assert_eq!(machines(), before, "{expected}");
    }
}

#[test]
fn a_site_whose_node_and_router_are_devices_stays_in_step() {
    let (user, server) = (
        Workstation::new(),
        FaultyNetbox::start(site_with_node_and_router),
    );
    let _site = user.site("a");
    let import = format!(
        "NETBOX_TOKEN={TOKEN} import netbox {} --site fra --out out",
        server.url
    );
    let apply = "--data-dir a apply -f out --set netbox --prune";
    user.check(&import, 0, "(machines: 5)");
    let report = fs::read_to_string(user.path("out/REPORT.md")).unwrap();
    assert!(
        report.contains("ipam/prefixes:1: `127.0.0.0/24`"),
        "{report}"
    );
    user.done(apply);

    let import = format!("{import} --vlan-prefixes --dhcp-addresses --range-role dhcp");
    user.check(&import, 0, "machines: 5, reservations: 4, subnets: 1");
    user.check(
        apply,
        0,
        "127.0.0.1 is the address of node `n1`, and no client gets it",
    );
    user.check(
        "--data-dir a subnets get 127.0.0.0-24",
        0,
        "127.0.0.6-127.0.0.8",
    );
    let doctor = user.command("--data-dir a doctor").output().unwrap();
    let findings = String::from_utf8_lossy(&doctor.stdout);
    assert!(findings.contains("NetBox"), "{findings}");
    user.done(&import);
    user.done("--data-dir a diff -f out --set netbox --prune");
    user.done(apply);
}

#[test]
fn netbox_gets_its_own_token_and_never_that_of_muster() {
    let (user, server) = (Workstation::new(), FaultyNetbox::start(bare_devices));
    let import = format!("import netbox {} --out out", server.url);
    user.check(&format!("MUSTER_TOKEN={TOKEN} {import}"), 1, "NETBOX_TOKEN");
    fs::write(user.path("token"), format!("\u{feff}Bearer {TOKEN}\r\n")).unwrap();
    user.done(&format!("{import} --netbox-token-file token"));
}

#[test]
fn flags_that_do_not_fit_are_refused() {
    let user = Workstation::new();
    for (arguments, expected) in [
        ("netbox netbox.example.org", "URL of NetBox is not valid"),
        ("netbox http://ann:pw@127.0.0.1:1", "without a password"),
        ("netbox http://127.0.0.1:1 --site=", "it is empty"),
        ("netbox http://127.0.0.1:1 --offline", "not for NetBox"),
        ("netbox http://127.0.0.1:1 --vlan-prefixes", "--site"),
        ("isc dhcpd.conf --tag x", "only for `muster import netbox`"),
    ] {
        user.check(&format!("import {arguments} --out out"), 2, expected);
    }
}

//! An operator of a site without IPv4. The node runs in a network namespace of its own, and the test is its DHCPv6 relay.

use std::fs;
use std::net::{Ipv6Addr, UdpSocket};
use std::process::{Command, Stdio};

use nix::sched::{CloneFlags, unshare};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::process::workstation::{Workstation, WorkstationSite, until};
use crate::process::{Operator, free_port, muster};

const NODE: &str = "2001:db8:77::11";
pub const VIRTUAL_IP: &str = "2001:db8:77::10";

/// The address of the machine `lab-1`.
pub const MACHINE: &str = "2001:db8:77:0:5054:ff:fe00:1";

/// The address of the discovered machine.
const STRANGER: &str = "2001:db8:77:0:5054:ff:fe00:57";

pub const OBJECTS: &str = "
- {kind: subnet6, name: six, cidr: '2001:db8:77::/64', service_address: '2001:db8:77::10', discovery: true}
- {kind: zone, name: lab.example}
";

const SOLICIT: u8 = 1;
const REQUEST: u8 = 3;
const DECLINE: u8 = 9;

pub fn ip(arguments: &str) {
    let status = Command::new("ip").args(arguments.split(' ')).status();
    assert!(status.unwrap().success(), "ip {arguments}");
}

fn read(desk: &Workstation, line: &str) -> Value {
    let output = desk
        .command(&format!("--data-dir lab -o json {line}"))
        .output();
    serde_json::from_slice(&output.unwrap().stdout).unwrap()
}

/// A new site whose node has only an IPv6 address, and must find it.
fn empty_site() -> (Workstation, WorkstationSite) {
    unshare(CloneFlags::CLONE_NEWNET).expect("root, to make a network namespace");
    ip("link add nic type veth peer name switch");
    for link in ["lo", "nic", "switch"] {
        ip(&format!("link set {link} up"));
    }
    ip(&format!("address add {NODE}/64 dev nic nodad"));
    let desk = Workstation::new();
    let mut serve = muster();
    serve.args("serve --found --node-name n1 --dhcp-interfaces nic --data-dir".split(' '));
    serve
        .arg(desk.path("lab"))
        .args(["--api-port", &free_port()]);
    let log = fs::File::create(desk.path("lab.log")).unwrap();
    let site = desk.site_by("lab", serve.stdout(Stdio::null()).stderr(log));
    (desk, site)
}

fn option(code: u16, value: &[u8]) -> Vec<u8> {
    let length = u16::try_from(value.len()).unwrap();
    [&code.to_be_bytes(), &length.to_be_bytes(), value].concat()
}

/// Relays a message of the iPXE of `lab-1` from a link, until a command prints a text.
fn relay(desk: &Workstation, kind: u8, link: &str, (line, text): (&str, &str)) {
    let octets = |address: &str| address.parse::<Ipv6Addr>().unwrap().octets();
    let cluster: Uuid =
        serde_json::from_value(read(desk, "cluster status")["cluster_id"].take()).unwrap();
    let address = option(5, &[&octets(MACHINE)[..], &[0; 8]].concat());
    let mut message = vec![kind, 0, 0, 1];
    message.extend(option(1, &[0, 3, 0, 1, 0x52, 0x54, 0, 0, 0, 1]));
    message.extend(option(3, &[&[0; 12], &address[..]].concat()));
    message.extend(option(15, b"\0\x04iPXE"));
    if kind != SOLICIT {
        message.extend(option(2, &[&[0, 4], &cluster.as_bytes()[..]].concat()));
    }
    let packet = [
        &[12, 0],
        &octets(link)[..],
        &octets("fe80::1"),
        &option(9, &message),
    ]
    .concat();
    let socket = UdpSocket::bind((NODE, 0)).unwrap();
    until(text, || {
        socket.send_to(&packet, (NODE, 547)).unwrap();
        read(desk, line).to_string().contains(text)
    });
}

/// A site with a virtual IP, a zone, a boot of `lab-1`, an alert and a discovered machine.
pub fn site() -> (Workstation, WorkstationSite) {
    let (desk, site) = empty_site();
    Operator::of(&site.dir).apply(OBJECTS);
    let (link, timeline) = ("2001:db8:77::1", "machines timeline lab-1");
    relay(&desk, SOLICIT, link, (timeline, "offered"));
    relay(&desk, REQUEST, link, (timeline, "bound"));
    relay(&desk, DECLINE, link, ("events list", "address_declined"));
    until("the virtual IP", || {
        read(&desk, "cluster status")["service_addresses"][0]["holders"] == json!(["n1"])
    });
    // The node does not take a deprecated address for one of its own.
    ip(&format!(
        "address add {STRANGER}/64 dev nic nodad preferred_lft 0"
    ));
    let report =
        json!({"mac": "52:54:00:00:00:57", "secret": "any", "hardware": {"serial": "7XK2Q53"}});
    let url = format!(
        "https://[{NODE}]:{}/agent/v1/report",
        site.record["api_port"]
    );
    let mut curl = desk.program("curl");
    curl.args(["-sSf", "--cacert", "lab/ca.pem", "--interface", STRANGER]);
    let output = curl
        .args(["-d", &report.to_string(), &url])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    (desk, site)
}

#[test]
#[ignore = "needs root"]
fn a_host_without_ipv4_is_led_to_its_first_subnet() {
    let (desk, site) = empty_site();
    let check = |line: &str, code, part| desk.check(&format!("--data-dir lab {line}"), code, part);
    assert_eq!(site.record["address"], NODE);
    check("doctor", 0, "");
    check("init --yes", 2, "muster explain subnet6");
    check("explain subnets6", 0, "kind: subnet6");

    let taken = UdpSocket::bind("[::]:547").unwrap();
    Operator::of(&site.dir).apply("{kind: subnet6, name: six, cidr: '2001:db8:77::/64'}");
    let lacks_port = || {
        read(&desk, "doctor")
            .to_string()
            .contains("cannot listen on UDP port 547")
    };
    until("the finding about the port", lacks_port);
    check("doctor", 1, "dhcp6");
    drop(taken);
    until("the end of that finding", || !lacks_port());
    check("doctor", 0, "");
    check("init --yes", 4, "already has the IPv6 subnet `six`");
    let status = check("status", 0, "six (2001:db8:77::/64, full)");
    assert!(!status.contains("muster init"), "{status}");
}

#[test]
#[ignore = "needs root"]
fn commands_show_the_ipv6_addresses_of_machines() {
    let (desk, site) = site();
    let check =
        |line: &str, code, part: &str| desk.check(&format!("--data-dir lab {line}"), code, part);
    for line in [
        "machines list",
        "machines list -o csv",
        "machines timeline lab-1",
        "machines boots",
        "boot explain lab-1",
        "leases why lab-1",
        "zones names lab.example",
    ] {
        check(line, 0, MACHINE);
    }
    check("machines discovered", 0, STRANGER);
    check(&format!("leases why {MACHINE}"), 3, "machine `lab-1`");
    check(&format!("leases get {MACHINE}"), 3, "machine `lab-1`");
    assert_eq!(
        read(&desk, "ansible-inventory --host lab-1")["ansible_host"],
        MACHINE
    );
    fs::write(
        desk.path("machines.csv"),
        check("machines list -o csv", 0, ""),
    )
    .unwrap();
    check("machines import machines.csv --dry-run", 0, "unchanged");

    check("doctor", 0, "subnet6 `six` has discovery, but");
    check("doctor", 0, "look for a second NIC with that MAC");
    relay(
        &desk,
        SOLICIT,
        "2001:db8:78::1",
        ("doctor", "cidr: 2001:db8:78::/64"),
    );
    // Only Secure Boot needs an address with `::`.
    let long = "2001:db8:77:0:1:2:3:4";
    Operator::of(&site.dir).apply(&OBJECTS.replace(VIRTUAL_IP, long));
    let warns_of_shim = || {
        read(&desk, "doctor")
            .to_string()
            .contains(&format!("shim from {long}"))
    };
    assert!(!warns_of_shim());
    check(
        r#"machines patch lab-1 -p {"params":{"secure-boot":true}}"#,
        0,
        "",
    );
    assert!(warns_of_shim());

    let url = format!("https://[{NODE}]:{}", site.record["api_port"]);
    let page = desk
        .program("curl")
        .args(["-sSi", "--cacert", "lab/ca.pem", &url])
        .output()
        .unwrap();
    let policy = format!("connect-src 'self' https://*:{}", site.record["api_port"]);
    assert!(
        String::from_utf8_lossy(&page.stdout).contains(&policy),
        "{page:?}"
    );
}

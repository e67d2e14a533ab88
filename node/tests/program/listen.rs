//! `muster serve --listen`: where a node accepts anything, and which flags it refuses beside that one.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpStream, UdpSocket};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use nix::sched::{CloneFlags, unshare};
use serde_json::{Value, json};

use crate::process::workstation::until;
use crate::process::{NodeProcess, Operator, muster, said, serve, started};

const LISTED: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);
/// The primary address of the same NIC.
const UNLISTED: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 2);
const RELAY: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 254);

fn port_of(command: &Command, flag: &str) -> u16 {
    let mut rest = command.get_args().skip_while(|word| *word != flag);
    rest.nth(1).unwrap().to_str().unwrap().parse().unwrap()
}

/// A node with the usual ports, and without `--advertise`.
fn plain(dir: &Path, listen: &str) -> Command {
    let mut command = muster();
    command.args(["serve", "--found", "--node-name", "n1", "--data-dir"]);
    command.arg(dir).env("MUSTER_LISTEN", listen);
    command.stderr(File::create(dir.with_extension("log")).unwrap());
    command
}

fn check_refused(command: &mut Command, dir: &Path, code: i32, part: &str) {
    let mut node = NodeProcess(command.spawn().unwrap());
    until("the refusal", || node.0.try_wait().unwrap().is_some());
    let log = fs::read_to_string(dir.with_extension("log")).unwrap();
    assert_eq!(node.0.wait().unwrap().code(), Some(code), "{part}: {log}");
    assert!(log.contains(part), "{part}: {log}");
}

fn run(line: &str) -> String {
    let mut words = line.split(' ');
    let output = Command::new(words.next().unwrap()).args(words).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{line}: {}", said(&output));
    said(&output)
}

/// Moves this thread to a host of its own with the NIC `card1`. Returns the socket of a relay on that link.
fn own_host() -> UdpSocket {
    unshare(CloneFlags::CLONE_NEWNET).expect("root, to make a network namespace");
    let host = nix::unistd::gettid();
    let relay = std::thread::spawn(move || {
        unshare(CloneFlags::CLONE_NEWNET).unwrap();
        run("ip link add relay type veth peer name card1");
        run(&format!("ip link set card1 netns {host}"));
        run(&format!("ip address add {RELAY}/24 dev relay"));
        run("ip link set relay up");
        UdpSocket::bind((RELAY, 67)).unwrap()
    });
    let relay = relay.join().unwrap();
    run("ip link set lo up");
    run("ip link set card1 up");
    run(&format!("ip address add {UNLISTED}/24 dev card1"));
    run(&format!("ip address add {LISTED}/24 dev card1"));
    relay
}

/// Waits until each TCP and UDP port, other than those of DHCP, is open at exactly these addresses.
fn check_sockets(addresses: &[&str]) {
    let mut expected = BTreeSet::from([format!("tcp {LISTED}:8093")]);
    for address in addresses {
        expected.extend([8091, 8092, 53].map(|port| format!("tcp {address}:{port}")));
        expected.extend([69, 53].map(|port| format!("udp {address}:{port}")));
    }
    let socket = |line: &str| {
        let columns = Vec::from_iter(line.split_whitespace());
        let port: u16 = columns[4].rsplit(':').next()?.parse().ok()?;
        let is_of_service = [53, 69, 8091, 8092, 8093].contains(&port);
        is_of_service.then(|| format!("{} {}", columns[0], columns[4]))
    };
    until(&format!("the sockets {expected:?}"), || {
        let open: BTreeSet<String> = run("ss -Hlntu").lines().filter_map(socket).collect();
        open == expected
    });
}

/// Relays a DISCOVER, whose transaction id is four times `id`.
fn discover(relay: &UdpSocket, id: u8, server: Ipv4Addr) {
    let mut packet = [0; 300];
    packet[..8].copy_from_slice(&[1, 1, 6, 1, id, id, id, id]);
    packet[24..28].copy_from_slice(&RELAY.octets());
    packet[28..34].copy_from_slice(&[0x52, 0x54, 0, 0, 0, 0x50]);
    packet[236..244].copy_from_slice(&[99, 130, 83, 99, 53, 1, 1, 255]);
    relay.send_to(&packet, (server, 67)).unwrap();
}

/// Asks at the listed address until that is answered. Returns the ids of all offers up to then.
fn offers_until(relay: &UdpSocket, id: u8) -> Vec<u8> {
    let patience = Duration::from_millis(500);
    relay.set_read_timeout(Some(patience)).unwrap();
    let mut ids = Vec::new();
    until("an offer", || {
        discover(relay, id, LISTED);
        let mut reply = [0; 1500];
        while !ids.contains(&id) && relay.recv(&mut reply).is_ok() {
            ids.push(reply[4]);
        }
        ids.contains(&id)
    });
    ids
}

#[test]
fn the_tcp_ports_are_open_only_at_the_listed_addresses() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let mut command = serve(&dir);
    command.args(["--found", "--listen", "127.0.0.1,127.0.0.2"]);
    let _node = started(&mut command, &dir);
    for (flag, expected) in [
        ("--api-port", [true, true, false]),
        ("--boot-port", [true, true, false]),
        ("--peer-port", [true, false, false]),
    ] {
        let port = port_of(&command, flag);
        let is_open = |last: u8| TcpStream::connect((Ipv4Addr::new(127, 0, 0, last), port)).is_ok();
        until(flag, || is_open(1));
        assert_eq!([1, 2, 3].map(is_open), expected, "{flag}");
    }
}

#[test]
fn a_list_that_cannot_work_is_refused() {
    let scratch = tempfile::tempdir().unwrap();
    for (case, (listen, part)) in [
        ("127.0.0.2", "at 127.0.0.1, which is not in --listen"),
        ("127.0.0.1,0.0.0.0", "to serve at all addresses"),
        ("127.0.0.1:8092", "without ports"),
        ("127.0.0.1,fe80::1", "not a link-local one"),
    ]
    .into_iter()
    .enumerate()
    {
        let dir = scratch.path().join(format!("n{case}"));
        let mut command = serve(&dir);
        command.args(["--found", "--listen", listen]);
        check_refused(&mut command, &dir, 2, part);
        assert!(!dir.exists(), "{listen}");
    }
}

#[test]
#[ignore = "needs root"]
fn the_list_must_fit_the_host_and_the_member() {
    let _relay = own_host();
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let part = "does not have the address 10.77.0.9 of --listen";
    check_refused(&mut plain(&dir, "10.77.0.1,10.77.0.9"), &dir, 1, part);
    for flag in ["--dhcp-interfaces", "--dns-interfaces"] {
        let mut command = plain(&dir, "127.0.0.1");
        command.args(["--advertise", "127.0.0.1", flag, "card1"]);
        check_refused(&mut command, &dir, 2, &format!("{flag} names card1"));
    }
    assert_eq!(started(&mut plain(&dir, "10.77.0.1"), &dir).stop(), 0);
    let part = "at 10.77.0.1, which is not in --listen";
    check_refused(&mut plain(&dir, "10.77.0.2"), &dir, 2, part);
}

#[test]
#[ignore = "needs root"]
fn services_follow_the_list_and_the_virtual_ips() {
    let _relay = own_host();
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(&mut plain(&dir, "10.77.0.1"), &dir);
    let operator = Operator::of(&dir);
    operator.apply("{kind: zone, name: lab.example.org}");
    check_sockets(&["10.77.0.1"]);

    let set = |patch| operator.done(&["settings", "patch", "cluster", "-p", patch]);
    set("service_addresses: [10.77.0.10/24]");
    check_sockets(&["10.77.0.1", "10.77.0.10"]);
    until("the virtual IP", || {
        run("ip address show dev card1").contains("10.77.0.10/")
    });
    let answer = run(
        "curl -sk --noproxy * --max-time 30 -o /dev/null -w %{http_code} https://10.77.0.10:8092/healthz",
    );
    assert_eq!(answer, "200");

    set("service_addresses: []");
    check_sockets(&["10.77.0.1"]);
}

#[test]
#[ignore = "needs root"]
fn dhcp_neither_answers_at_nor_names_another_address() {
    let relay = own_host();
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(&mut plain(&dir, "10.77.0.1"), &dir);
    let operator = Operator::of(&dir);
    operator
        .apply("{kind: subnet, name: lab, cidr: 10.77.0.0/24, pools: [10.77.0.100-10.77.0.199]}");
    offers_until(&relay, 1);
    // Both come to the same socket, so an answer to the first would come first.
    discover(&relay, 2, UNLISTED);
    assert!(!offers_until(&relay, 3).contains(&2));
    let record: Value = serde_json::from_str(&operator.done(&["nodes", "get", "n1"])).unwrap();
    assert_eq!(record["identifiers"], json!(["10.77.0.1"]));
}

//! Captures of an old DHCP server, compared with a cluster whose subnet is off.

use std::fs;
use std::io::Write as _;

use flate2::write::GzEncoder;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{RngSeed, TestRunner};
use serde_json::{Value, json};

use crate::process::Operator;
use crate::process::workstation::{Workstation, WorkstationSite};

const ETHERNET: u32 = 1;

fn lab() -> (Workstation, WorkstationSite) {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    Operator::of(&site.dir).apply(
        "{kind: subnet, name: lab, cidr: 10.77.0.0/16, mode: 'off', pools: [10.77.1.0-10.77.9.0], \
         dns_servers: [10.77.0.2], lease_secs: 600}",
    );
    (desk, site)
}

/// An IP packet of a client, or of the server with this last byte.
fn packet(client: u16, server: Option<u8>, options: &[u8]) -> Vec<u8> {
    let [high, low] = client.to_be_bytes();
    let mut dhcp = vec![0; 236];
    dhcp[..8].copy_from_slice(&[1, 1, 6, 0, 7, 7, high, low]);
    dhcp[28..34].copy_from_slice(&[0x52, 0x54, 0, 0, high, low]);
    let mut ports = [0, 68, 0, 67];
    if server.is_some() {
        (dhcp[0], ports) = (2, [0, 67, 0, 68]);
        dhcp[16..20].copy_from_slice(&[10, 77, high + 1, low]);
    }
    let dhcp = [&dhcp[..], &[99, 130, 83, 99], options, &[255]].concat();
    let length = |headers| u16::try_from(dhcp.len() + headers).unwrap().to_be_bytes();
    let source = server.map_or([0; 4], |it| [10, 77, 0, it]);
    let ip = [
        &[0x45, 0][..],
        &length(28),
        &[0, 0, 0, 0, 64, 17, 0, 0],
        &source,
        &[255; 4],
    ];
    [&ip.concat()[..], &ports, &length(8), &[0, 0], &dhcp].concat()
}

fn discover(client: u16) -> Vec<u8> {
    packet(client, None, &[53, 1, 1, 55, 2, 1, 6])
}

fn offer(client: u16, server: u8, dns: u8) -> Vec<u8> {
    let options = [
        &[53, 1, 2, 54, 4, 10, 77, 0, server][..],
        &[51, 4, 0, 0, 2, 88],
        &[1, 4, 255, 255, 0, 0],
        &[6, 4, 10, 77, 0, dns],
    ];
    packet(client, Some(server), &options.concat())
}

fn frame(link: u32, packet: &[u8]) -> Vec<u8> {
    let header = match link {
        ETHERNET => [&[2; 12][..], &[0x81, 0, 0, 7, 8, 0]].concat(),
        113 => [&[0; 14][..], &[8, 0]].concat(),
        276 => [&[8, 0][..], &[0; 18]].concat(),
        _ => Vec::new(),
    };
    [&header, packet].concat()
}

fn words(all: &[u32]) -> Vec<u8> {
    all.iter().flat_map(|it| it.to_le_bytes()).collect()
}

fn pcap(link: u32, snap: u32, packets: &[Vec<u8>]) -> Vec<u8> {
    let mut file = words(&[0xa1b2_c3d4, 0x4_0002, 0, 0, snap, link]);
    for frame in packets.iter().map(|it| frame(link, it)) {
        let length = u32::try_from(frame.len()).unwrap();
        file.extend(words(&[0, 0, length.min(snap), length]));
        file.extend(frame.iter().take(snap as usize));
    }
    file
}

fn pcapng(packets: &[Vec<u8>]) -> Vec<u8> {
    let mut file = words(&[
        0x0a0d_0d0a,
        28,
        0x1a2b_3c4d,
        1,
        u32::MAX,
        u32::MAX,
        28,
        1,
        20,
        ETHERNET,
        0,
        20,
    ]);
    for mut frame in packets.iter().map(|it| frame(ETHERNET, it)) {
        let length = u32::try_from(frame.len()).unwrap();
        frame.resize(frame.len().next_multiple_of(4), 0);
        let whole = 32 + length.next_multiple_of(4);
        file.extend(
            [
                words(&[6, whole, 0, 0, 0, length, length]),
                frame,
                words(&[whole]),
            ]
            .concat(),
        );
    }
    file
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packed = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(bytes).unwrap();
    packed.finish().unwrap()
}

/// One exchange in each format.
fn formats() -> Vec<Vec<u8>> {
    let packets = [discover(1), discover(1), offer(1, 1, 2)];
    let mut all = Vec::from([ETHERNET, 101, 113, 276].map(|link| pcap(link, 1500, &packets)));
    all.extend([gzip(&all[0]), pcapng(&packets), gzip(&pcapng(&packets))]);
    all
}

#[test]
fn only_readers_of_secrets_see_the_credentials_in_options() {
    let desk = Workstation::new();
    let site = desk.site("a");
    desk.done(&site.login);
    Operator::of(&site.dir).apply(
        "[{kind: subnet, name: lab, cidr: 10.77.0.0/16, mode: 'off', pools: [10.77.1.0-10.77.9.0], \
           options: {'114': 'https://ana:hush@portal.example.org/'}}, \
          {kind: role, name: reader, rules: [{verbs: [read], kinds: ['*']}]}, \
          {kind: user, name: reader, roles: [reader]}]",
    );
    let packets = [packet(1, None, &[53, 1, 1, 55, 1, 114]), offer(1, 1, 2)];
    fs::write(desk.path("old"), pcap(ETHERNET, 1500, &packets)).unwrap();
    desk.check("dhcp compare old", 1, "ana:hush@");
    let reader = crate::roles::by(&desk, &site, "reader");
    desk.check(&format!("{reader} dhcp compare old"), 1, "ana:<secure>@");
}

#[test]
fn differences_are_grouped_by_cause() {
    let (desk, _site) = lab();
    // More than one request takes.
    let mut packets = Vec::from_iter(
        (0..1200).flat_map(|it| [discover(it), offer(it, 1, if it < 5 { 9 } else { 2 })]),
    );
    packets.extend([discover(1200), offer(7, 3, 8)]);
    fs::write(desk.path("old"), pcap(ETHERNET, 1500, &packets)).unwrap();
    let said = desk.check(
        "dhcp compare old",
        1,
        "Clients compared: 1201. The same from Muster: 1194. Different: 7.",
    );
    for part in [
        "(6 clients)\n  old: 10.77.0.9; Muster: 10.77.0.2\n    5 clients: 52:54:00:00:00:00, 52:54:00:00:00:01, 52:54:00:00:00:02, …\n  old: 10.77.0.8;",
        "Muster answers, and the old server did not (1 client)",
    ] {
        assert!(said.contains(part), "{said}");
    }
    let output = desk
        .command("dhcp compare old --server 10.77.0.1 -o json")
        .output()
        .unwrap();
    let all: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(
        (&all["same"], &all["items"][4]["differences"][0]["old"]),
        (&json!(1195), &json!("10.77.0.9"))
    );
    desk.check(
        "dhcp compare old --server 10.77.0.4",
        2,
        "those that answer: 10.77.0.1, 10.77.0.3",
    );
    desk.check("leases get 10.77.1.7", 3, "");
}

/// The packet with other bytes at a place of its DHCP header, which follows those of IP and UDP.
fn changed(mut packet: Vec<u8>, at: usize, bytes: [u8; 4]) -> Vec<u8> {
    packet[28 + at..32 + at].copy_from_slice(&bytes);
    packet
}

#[test]
fn a_direct_exchange_counts_beside_one_behind_a_relay() {
    let (desk, _site) = lab();
    let (xid, ciaddr, giaddr) = (4, 12, 24);
    let relayed = |packet| changed(packet, giaddr, [10, 77, 0, 254]);
    let later = |packet| changed(packet, xid, [9; 4]);
    let renewal = changed(
        packet(1, None, &[53, 1, 3, 55, 2, 1, 6]),
        ciaddr,
        [10, 77, 1, 1],
    );
    let ack = packet(
        1,
        Some(1),
        &[53, 1, 5, 54, 4, 10, 77, 0, 1, 6, 4, 10, 77, 0, 9],
    );
    let cases = [
        (
            "another answer",
            vec![later(discover(1)), later(offer(1, 1, 9))],
            1,
        ),
        ("no answer", vec![later(discover(1))], 1),
        ("the broadcast that was relayed", vec![discover(1)], 0),
        ("a renewal", vec![later(renewal), later(ack)], 0),
    ];
    for (case, direct, different) in cases {
        let behind_relay = vec![relayed(discover(1)), relayed(offer(1, 1, 2))];
        let packets = [behind_relay, direct].concat();
        fs::write(desk.path("old"), pcap(ETHERNET, 1500, &packets)).unwrap();
        let output = desk
            .command("dhcp compare old --server 10.77.0.1")
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(different), "{case}: {output:?}");
    }
}

#[test]
fn a_proxy_is_compared_as_a_proxy() {
    let (desk, _site) = lab();
    let firmware = [&[53, 1, 1, 93, 2, 0, 0, 60, 9][..], b"PXEClient"].concat();
    let mut offer = offer(2, 1, 2);
    // After the headers of IP and UDP, this is the offered address.
    offer[44..48].fill(0);
    let packets = [discover(1), packet(2, None, &firmware), offer];
    fs::write(desk.path("old"), pcap(ETHERNET, 1500, &packets)).unwrap();
    let output = desk.command("dhcp compare old -o table").output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(
        said.contains("Clients compared: 2.") && !said.contains("answer"),
        "{said}"
    );
}

#[test]
fn captures_are_read_in_all_formats_or_refused_with_advice() {
    let (desk, _site) = lab();
    let check = |bytes: &[u8], code, part| {
        fs::write(desk.path("old"), bytes).unwrap();
        desk.check("dhcp compare old", code, part)
    };
    for bytes in formats() {
        check(&bytes, 0, "Clients compared: 1. The same from Muster: 1.");
    }
    let piped = desk
        .command("dhcp compare -")
        .stdin(fs::File::open(desk.path("old")).unwrap())
        .output();
    assert!(piped.unwrap().status.success());

    let packets = [discover(1), offer(1, 1, 2), discover(2)];
    let whole = pcap(ETHERNET, 1500, &packets);
    check(
        &whole[..whole.len() - 9],
        0,
        "cut off or damaged after 2 packets",
    );
    check(&pcap(ETHERNET, 96, &packets), 2, "cut short: 3.");
    check(
        &pcap(ETHERNET, 1500, &packets[..1]),
        2,
        "no reply to them; capture on the old server itself",
    );
    check(&pcap(ETHERNET, 1500, &[]), 2, "has no DHCP requests");
    check(b"listening on eth0", 2, "is not a pcap or pcapng file");
    desk.check("dhcp compare missing", 2, "cannot read missing");
}

#[test]
fn damaged_captures_cause_no_panic() {
    let (desk, _site) = lab();
    let config = ProptestConfig {
        rng_seed: RngSeed::Fixed(37),
        cases: 100,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let cases = (
        prop::sample::select(formats()),
        vec(any::<(Index, u8)>(), 1..24),
    );
    let result = TestRunner::new(config).run(&cases, |(mut bytes, changes)| {
        changes
            .into_iter()
            .for_each(|(at, byte)| *at.get_mut(&mut bytes) = byte);
        fs::write(desk.path("old"), bytes).unwrap();
        let output = desk.command("dhcp compare old").output().unwrap();
        prop_assert!(matches!(output.status.code(), Some(0..=2)), "{output:?}");
        Ok(())
    });
    result.unwrap();
}

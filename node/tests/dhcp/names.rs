//! What DNS answers, query by query.

use std::net::Ipv4Addr;

use hickory_proto::op::{Edns, Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, Record, RecordType};
use muster_node::dns::answer::{DnsDecision, Knowledge, answer};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::world::{MAC, OTHER, TestPacket, World, ip, release};

const INSIDE: &str = "10.77.0.200";
const OUTSIDE: &str = "192.0.2.200";

const SITE: &str = "
- kind: zone
  name: lab.example
  records:
  - {name: ntp, value: 10.77.0.9}
  - {name: ntp, type: AAAA, value: '2001:db8::9'}
  - {name: time, type: CNAME, value: ntp}
  - {name: gone, type: CNAME, value: nothing}
  - {name: away, type: CNAME, value: www.example.org}
  - {name: circle, type: CNAME, value: circle}
  - {name: '@', type: MX, value: 10 web1}
  - {name: _ldap._tcp, type: SRV, value: 0 0 389 web1}
  - {name: '*.apps', value: 10.77.0.8}
  - {name: db.apps, type: TXT, value: taken}
- {kind: machine, name: Web1, macs: ['52:54:00:00:01:01']}
- {kind: machine, name: off1, macs: ['52:54:00:00:01:02']}
- {kind: machine, name: n1.rack.lab.example, macs: ['52:54:00:00:01:03']}
- {kind: reservation, address: 10.77.0.51, mac: '52:54:00:00:01:01'}
- {kind: reservation, address: 10.77.0.53, mac: '52:54:00:00:01:03'}
- {kind: reservation, address: 10.77.0.60, mac: '52:54:00:00:01:04', name: leaf1}
";

/// The query for `NAME TYPE`, or for the name of an address.
pub fn query(question: &str) -> Message {
    let (name, kind) = match question.split_once(' ') {
        Some((name, kind)) => (
            Name::from_ascii(format!("{name}.")).unwrap(),
            kind.parse().unwrap(),
        ),
        None => (ip(question).into(), RecordType::PTR),
    };
    let mut message = Message::new(7, MessageType::Query, OpCode::Query);
    message.metadata.recursion_desired = true;
    message.add_query(Query::query(name, kind));
    message
}

pub fn send(world: &World, client: &str, query: &Message) -> DnsDecision {
    answer(
        &world.state,
        Knowledge::Current,
        &query.to_vec().unwrap(),
        ip(client).into(),
        world.now,
    )
}

/// The response as a client reads it.
fn response(world: &World, query: &Message) -> (Message, u16) {
    let DnsDecision::Send(response, limit) = send(world, INSIDE, query) else {
        panic!("no response")
    };
    (
        Message::from_vec(&response.to_vec().unwrap()).unwrap(),
        limit,
    )
}

/// The records of the answer, the zone of a SOA beside them, and the code of an error.
pub fn ask_from(world: &World, client: &str, question: &str) -> String {
    let response = match send(world, client, &query(question)) {
        DnsDecision::Send(response, _) => Message::from_vec(&response.to_vec().unwrap()).unwrap(),
        DnsDecision::Forward(job) => {
            return format!("ask {:?} for {}", job.servers, job.query.queries[0].name);
        }
        DnsDecision::Drop => panic!("dropped"),
    };
    let code = Some(response.metadata.response_code).filter(|it| *it != ResponseCode::NoError);
    let zone = |it: &Record| format!("{} {}", it.record_type(), it.name);
    let parts = response
        .answers
        .iter()
        .map(|it| it.data.to_string())
        .chain(response.authorities.iter().map(zone));
    Vec::from_iter(parts.chain(code.map(|it| format!("{it:?}")))).join(", ")
}

fn ask(world: &World, question: &str) -> String {
    ask_from(world, INSIDE, question)
}

#[track_caller]
pub fn check(world: &World, rows: &[(&str, &str)]) {
    let found = Vec::from_iter(
        rows.iter()
            .map(|(question, _)| (*question, ask(world, question))),
    );
    let wrong = Vec::from_iter(
        found
            .iter()
            .zip(rows)
            .filter(|(found, row)| found.1 != row.1),
    );
    assert!(wrong.is_empty(), "{wrong:#?}");
}

pub fn lease_as(world: &mut World, mac: [u8; 6], name: &str) -> Ipv4Addr {
    let address = world.reply(&TestPacket::discover(mac)).yiaddr;
    world
        .reply(&TestPacket::select(mac, address).option(12, name.as_bytes()))
        .yiaddr
}

const NO_DATA: &str = "SOA lab.example.";
const NO_NAME: &str = "SOA lab.example., NXDomain";
pub const NO_ADDRESS: &str = "SOA 0.77.10.in-addr.arpa., NXDomain";

#[test]
fn machines_reservations_nodes_and_records_have_names() {
    check(
        &World::of(SITE),
        &[
            ("web1.lab.example A", "10.77.0.51"),
            ("n1.rack.lab.example A", "10.77.0.53"),
            ("leaf1.lab.example A", "10.77.0.60"),
            ("b.lab.example A", "10.77.0.2"),
            ("ntp.lab.example AAAA", "2001:db8::9"),
            ("lab.example NS", "a.lab.example., b.lab.example."),
            ("lab.example MX", "10 web1.lab.example."),
            ("_ldap._tcp.lab.example SRV", "0 0 389 web1.lab.example."),
            ("10.77.0.51", "web1.lab.example."),
            ("10.77.0.53", "n1.rack.lab.example."),
            ("10.77.0.60", "leaf1.lab.example."),
            ("10.77.0.2", "b.lab.example."),
            ("10.77.0.9", "ntp.lab.example."),
        ],
    );
}

#[test]
fn a_record_that_is_written_twice_is_answered_once() {
    let zone = "
- kind: zone
  name: lab.example
  records:
  - {name: ntp, value: 10.77.0.9}
  - {name: ntp, value: 10.77.0.8}
  - {name: NTP, value: 10.77.0.9}
  - {name: ntp, type: AAAA, value: '2001:db8::9'}
  - {name: ntp, type: AAAA, value: '2001:DB8:0::9'}
  - {name: '@', type: MX, value: 10 ntp}
  - {name: '@', type: MX, value: 10 ntp.lab.example.}
  - {name: '*.apps', value: 10.77.0.7}
  - {name: '*.apps', value: 10.77.0.7}
";
    check(
        &World::of(zone),
        &[
            ("ntp.lab.example A", "10.77.0.9, 10.77.0.8"),
            ("ntp.lab.example AAAA", "2001:db8::9"),
            ("lab.example MX", "10 ntp.lab.example."),
            ("shop.apps.lab.example A", "10.77.0.7"),
        ],
    );
}

#[test]
fn a_name_without_the_type_differs_from_no_name() {
    check(
        &World::of(SITE),
        &[
            ("web1.lab.example AAAA", NO_DATA),
            ("off1.lab.example A", NO_DATA),
            ("lab.example A", NO_DATA),
            ("rack.lab.example A", NO_DATA),
            ("_tcp.lab.example A", NO_DATA),
            ("n1.lab.example A", NO_NAME),
            ("x.web1.lab.example A", NO_NAME),
            ("n1\\.rack.lab.example A", NO_NAME),
            ("10.77.0.70", NO_ADDRESS),
            ("lb._dns-sd._udp.0.0.77.10.in-addr.arpa PTR", NO_ADDRESS),
            ("_udp.0.77.10.in-addr.arpa PTR", NO_ADDRESS),
            ("xlab.example A", "Refused"),
            ("lab.example AXFR", "Refused"),
            ("192.0.2.1", "Refused"),
        ],
    );
}

#[test]
fn aliases_are_followed_and_wildcards_fill_only_what_does_not_exist() {
    let world = World::of(SITE);
    check(
        &world,
        &[
            ("time.lab.example A", "ntp.lab.example., 10.77.0.9"),
            ("time.lab.example CNAME", "ntp.lab.example."),
            (
                "gone.lab.example A",
                "nothing.lab.example., SOA lab.example., NXDomain",
            ),
            ("away.lab.example A", "www.example.org."),
            ("x.apps.lab.example A", "10.77.0.8"),
            ("x.y.apps.lab.example A", "10.77.0.8"),
            ("apps.lab.example A", NO_DATA),
            ("db.apps.lab.example A", NO_DATA),
            ("x.db.apps.lab.example A", NO_NAME),
        ],
    );
    assert!(ask(&world, "circle.lab.example A").ends_with("ServFail"));
}

#[test]
fn a_client_has_its_name_while_it_has_its_lease() {
    let mut world = World::of(SITE);
    let first = lease_as(&mut world, MAC, "Laptop.elsewhere.org");
    world.pass(10);
    let second = lease_as(&mut world, OTHER, "laptop");
    let [a, b] = [first, second].map(|it| it.to_string());
    check(
        &world,
        &[
            ("laptop.lab.example A", &a),
            (&a, "laptop.lab.example."),
            (&b, NO_ADDRESS),
        ],
    );
    world.answer(&release(MAC, first)).unwrap();
    check(
        &world,
        &[
            ("laptop.lab.example A", &b),
            (&b, "laptop.lab.example."),
            (&a, NO_ADDRESS),
        ],
    );
    // No write is needed for that.
    world.now = world.bound(second).unwrap().expires_at;
    check(
        &world,
        &[("laptop.lab.example A", NO_NAME), (&b, NO_ADDRESS)],
    );
}

#[test]
fn a_new_name_counts_at_once() {
    let mut world = World::of(SITE);
    let address = lease_as(&mut world, MAC, "first").to_string();
    world.pass(1);
    lease_as(&mut world, MAC, "second");
    check(
        &world,
        &[
            ("second.lab.example A", &address),
            ("first.lab.example A", NO_NAME),
        ],
    );
}

#[test]
fn a_machine_has_the_address_that_its_nic_got_under_an_identifier() {
    let mut world = World::of(SITE);
    let identified = |packet: TestPacket| packet.option(61, b"\0other");
    let address = world.reply(&identified(TestPacket::discover(MAC))).yiaddr;
    world.reply(&identified(TestPacket::select(MAC, address)));
    world.machine("late", MAC);
    check(&world, &[("late.lab.example A", &address.to_string())]);
}

#[test]
fn a_client_takes_no_name_that_the_site_uses() {
    let mut world = World::of(SITE);
    for (name, last) in [
        "WEB1", "off1", "leaf1", "a", "ntp", "time", "apps", "rack", "wpad", "*",
    ]
    .into_iter()
    .zip(0..)
    {
        let question = format!("{name}.lab.example A");
        let before = ask(&world, &question);
        let address = lease_as(&mut world, [2, 0, 0, 0, 0, last], name).to_string();
        check(&world, &[(&question, &before), (&address, NO_ADDRESS)]);
    }
}

#[test]
fn a_machine_takes_its_name_from_a_client_and_has_no_other() {
    let mut world = World::of(SITE);
    lease_as(&mut world, OTHER, "db1");
    world.write("- {kind: machine, name: db1, macs: ['52:54:00:00:00:50']}");
    check(&world, &[("db1.lab.example A", NO_DATA)]);
    let own = lease_as(&mut world, MAC, "debian").to_string();
    check(
        &world,
        &[
            ("db1.lab.example A", &own),
            (&own, "db1.lab.example."),
            ("debian.lab.example A", NO_NAME),
        ],
    );
}

#[test]
fn reverse_zones_end_at_a_byte_and_cover_only_the_subnets() {
    let world = World::of(
        "
- {kind: subnet, name: wide, cidr: 10.78.4.0/22}
- {kind: subnet, name: narrow, cidr: 10.79.0.64/26}
- {kind: zone, name: wide.example, subnets: [wide]}
- {kind: zone, name: narrow.example, subnets: [narrow]}
- {kind: zone, name: fixed.example, subnets: []}
- {kind: reservation, address: 10.78.7.1, mac: '52:54:00:00:01:01', name: w}
- {kind: reservation, address: 10.79.0.65, mac: '52:54:00:00:01:02', name: n}",
    );
    check(
        &world,
        &[
            ("10.78.7.1", "w.wide.example."),
            ("10.78.5.1", "SOA 5.78.10.in-addr.arpa., NXDomain"),
            ("10.78.8.1", "Refused"),
            (
                "6.78.10.in-addr.arpa NS",
                "a.wide.example., b.wide.example.",
            ),
            ("78.10.in-addr.arpa NS", "Refused"),
            ("10.79.0.65", "n.narrow.example."),
            ("10.79.0.66", "SOA 0.79.10.in-addr.arpa., NXDomain"),
            ("10.79.0.1", "Refused"),
            ("10.77.0.1", "Refused"),
            ("w.wide.example A", "10.78.7.1"),
            ("w.narrow.example A", "SOA narrow.example."),
            ("w.fixed.example A", "SOA fixed.example., NXDomain"),
        ],
    );
}

#[test]
fn a_response_repeats_the_spelling_and_follows_edns() {
    let world = World::of(SITE);
    let mut asked = query("wEb1.LAB.example A");
    let (plain, limit) = response(&world, &asked);
    assert_eq!(
        [&plain.queries[0].name, &plain.answers[0].name].map(Name::to_ascii),
        ["wEb1.LAB.example."; 2]
    );
    assert_eq!(
        (plain.metadata.id, plain.answers[0].ttl, limit),
        (asked.metadata.id, 60, 512)
    );
    assert!(
        plain.metadata.authoritative && !plain.metadata.recursion_available && plain.edns.is_none()
    );
    for (size, expected) in [(100, 512), (800, 800), (4096, 1232)] {
        asked.set_edns(Edns::new().set_max_payload(size).clone());
        let (response, limit) = response(&world, &asked);
        assert_eq!((response.edns.is_some(), limit), (true, expected));
    }
    asked.set_edns(Edns::new().set_version(1).clone());
    assert_eq!(
        u16::from(response(&world, &asked).0.metadata.response_code),
        16
    );
    asked.metadata.op_code = OpCode::Update;
    assert_eq!(
        response(&world, &asked).0.metadata.response_code,
        ResponseCode::NotImp
    );
}

#[test]
fn only_clients_in_the_subnets_have_their_queries_forwarded() {
    let mut world = World::of(SITE);
    world.write(
        "
- {kind: settings, name: cluster, dns_forwarders: [10.77.0.2, 192.0.2.53]}
- {kind: zone, name: corp.example, forwarders: [192.0.2.54]}",
    );
    for (question, inside, outside) in [
        (
            "example.org A",
            "ask [192.0.2.53] for example.org.",
            "Refused",
        ),
        (
            "192.0.2.1",
            "ask [192.0.2.53] for 1.2.0.192.in-addr.arpa.",
            "Refused",
        ),
        (
            "away.lab.example A",
            "ask [192.0.2.53] for www.example.org.",
            "www.example.org.",
        ),
        (
            "mail.corp.example A",
            "ask [192.0.2.54] for mail.corp.example.",
            "Refused",
        ),
        ("web1.corp.example A", "10.77.0.51", "10.77.0.51"),
        ("mail.lab.example A", NO_NAME, NO_NAME),
    ] {
        assert_eq!(
            [INSIDE, OUTSIDE].map(|client| ask_from(&world, client, question)),
            [inside, outside]
        );
    }
    let mut asked = query("example.org A");
    asked.metadata.recursion_desired = false;
    assert_eq!(
        response(&world, &asked).0.metadata.response_code,
        ResponseCode::Refused
    );
}

#[test]
fn a_shared_zone_hides_nothing() {
    let world = World::of(
        "
- kind: zone
  name: corp.example
  forwarders: [192.0.2.54]
  records: [{name: '@', value: 10.77.0.8}, {name: ntp, value: 10.77.0.9}]",
    );
    let asks = |name: &str| format!("ask [192.0.2.54] for {name}.");
    check(
        &world,
        &[
            ("10.77.0.70", &asks("70.0.77.10.in-addr.arpa")),
            ("corp.example MX", &asks("corp.example")),
            ("corp.example SOA", &asks("corp.example")),
            ("ntp.corp.example TXT", &asks("ntp.corp.example")),
            ("corp.example A", "10.77.0.8"),
            ("10.77.0.9", "ntp.corp.example."),
            ("ntp.corp.example AAAA", "SOA corp.example."),
        ],
    );
    let codes =
        ["ntp.corp.example TXT", "10.77.0.70"].map(|it| code_of(&world, Knowledge::Current, it));
    assert_eq!(codes, [ResponseCode::NoError, ResponseCode::NXDomain]);

    // A resolver would take a refusal for a broken delegation.
    let mut of_resolver = query("ntp.corp.example TXT");
    of_resolver.metadata.recursion_desired = false;
    let (found, _) = response(&world, &of_resolver);
    assert_eq!(found.metadata.response_code, ResponseCode::NoError);
}

#[test]
fn addresses_have_fixed_names() {
    let mut world = World::of(
        "
- {kind: zone, name: lab.example, records: [{name: 10.77.0.9, type: PTR, value: gw}]}
- {kind: zone, name: 2.0.192.in-addr.arpa, records: [{name: '7', type: PTR, value: far.example.org}]}",
    );
    let client = lease_as(&mut world, MAC, "8").to_string();
    check(
        &world,
        &[
            ("10.77.0.9", "gw.lab.example."),
            ("9.lab.example A", NO_NAME),
            ("192.0.2.7", "far.example.org."),
            ("192.0.2.8", "SOA 2.0.192.in-addr.arpa., NXDomain"),
            (&client, "8.lab.example."),
        ],
    );
    world.write("- {kind: zone, name: 77.10.in-addr.arpa, forwarders: [192.0.2.54]}");
    check(
        &world,
        &[
            ("10.77.0.9", "gw.lab.example."),
            (
                "10.77.0.70",
                "ask [192.0.2.54] for 70.0.77.10.in-addr.arpa.",
            ),
        ],
    );
}

#[test]
fn a_forwarded_response_keeps_its_flags() {
    let mut world = World::of(SITE);
    world.write("- {kind: settings, name: cluster, dns_forwarders: [192.0.2.53]}");
    for (question, is_set, is_authentic) in [
        ("example.org A", true, true),
        ("example.org A", false, false),
        ("away.lab.example A", true, false),
    ] {
        let mut asked = query(question);
        asked.metadata.checking_disabled = is_set;
        asked.set_edns(Edns::new().set_dnssec_ok(is_set).clone());
        let DnsDecision::Forward(job) = send(&world, INSIDE, &asked) else {
            panic!("not forwarded")
        };
        let mut found = Message::response(7, OpCode::Query);
        found.metadata.authentic_data = true;
        let response = job.conclude(Some(found));
        let flags = [
            response.metadata.checking_disabled,
            response.edns.as_ref().unwrap().flags().dnssec_ok,
            response.metadata.authentic_data,
        ];
        assert_eq!(flags, [is_set, is_set, is_authentic], "{question}");
    }
}

#[test]
fn the_doctor_sees_subnets_that_ask_nodes_without_forwarders() {
    use muster_node::doctor::dns::without_forwarders;
    let mut world = World::of(
        "
- {kind: subnet, name: by-option, cidr: 10.78.0.0/24, options: {'6': 10.77.0.2}}
- {kind: subnet, name: other, cidr: 10.79.0.0/24, dns_servers: [192.0.2.53]}",
    );
    assert_eq!(without_forwarders(&world.state), ["by-option", "lab"]);
    world.write("- {kind: settings, name: cluster, dns_forwarders: [192.0.2.53]}");
    assert_eq!(without_forwarders(&world.state), [""; 0]);
}

/// The code of the response, if all forwarders deny the name.
fn code_of(world: &World, knowledge: Knowledge, question: &str) -> ResponseCode {
    let packet = query(question).to_vec().unwrap();
    let client = ip(INSIDE).into();
    let response = match answer(&world.state, knowledge, &packet, client, world.now) {
        DnsDecision::Send(response, _) => *response,
        DnsDecision::Forward(job) => {
            let mut denial = Message::response(7, OpCode::Query);
            denial.metadata.response_code = ResponseCode::NXDomain;
            job.conclude(Some(denial))
        }
        DnsDecision::Drop => panic!("dropped"),
    };
    response.metadata.response_code
}

#[test]
fn a_node_without_a_quorum_denies_no_name_that_others_may_have() {
    use ResponseCode::{NXDomain, NoError, ServFail};
    let mut world = World::of(SITE);
    world.write(
        "
- {kind: settings, name: cluster, dns_forwarders: [192.0.2.53]}
- {kind: zone, name: corp.example, forwarders: [192.0.2.54]}",
    );
    for (question, current, behind) in [
        ("new.lab.example A", NXDomain, ServFail),
        ("gone.lab.example A", NXDomain, ServFail),
        ("10.77.0.70", NXDomain, ServFail),
        ("new.corp.example A", NXDomain, ServFail),
        // The machine may have got a lease.
        ("off1.lab.example A", NoError, ServFail),
        ("web1.lab.example A", NoError, NoError),
        ("web1.lab.example AAAA", NoError, NoError),
        ("lab.example SOA", NoError, NoError),
        ("0.77.10.in-addr.arpa SOA", NoError, NoError),
        ("nothing.example.org A", NXDomain, NXDomain),
    ] {
        let found = [Knowledge::Current, Knowledge::Behind]
            .map(|knowledge| code_of(&world, knowledge, question));
        assert_eq!(found, [current, behind], "{question}");
    }
}

#[test]
fn a_damaged_query_gets_a_whole_response_or_none() {
    let (world, mut random) = (World::of(SITE), StdRng::seed_from_u64(37));
    let queries = [
        "time.lab.example A",
        "x.apps.lab.example ANY",
        "lab.example SOA",
        "10.77.0.51",
    ]
    .map(|it| query(it).set_edns(Edns::new()).to_vec().unwrap());
    for round in 0..20_000 {
        let mut packet = queries[round % queries.len()].clone();
        for _ in 0..random.random_range(1..4) {
            let at = random.random_range(0..packet.len());
            match random.random_range(0..8) {
                0 => packet.truncate(at + 1),
                1 => packet.insert(at, random.random()),
                _ => packet[at] = random.random(),
            }
        }
        let client = ip(INSIDE).into();
        match answer(&world.state, Knowledge::Current, &packet, client, world.now) {
            DnsDecision::Send(response, _) => {
                let bytes = response.to_vec().unwrap();
                assert!(
                    packet[2] < 0x80 && bytes[..2] == packet[..2],
                    "{packet:02x?}"
                );
            }
            DnsDecision::Drop => {}
            DnsDecision::Forward(..) => panic!("{packet:02x?}"),
        }
    }
}

#[test]
fn a_machine_with_an_underscore_also_has_the_name_of_its_os() {
    let site = "
- {kind: zone, name: lab.example}
- {kind: machine, name: gpu_01, macs: ['52:54:00:00:01:01']}
- {kind: machine, name: db_1, macs: ['52:54:00:00:01:02']}
- {kind: reservation, address: 10.77.0.51, mac: '52:54:00:00:01:01'}
- {kind: reservation, address: 10.77.0.52, mac: '52:54:00:00:01:02'}
- {kind: reservation, address: 10.77.0.53, mac: '52:54:00:00:01:03', name: db-1}
";
    let world = World::of(site);
    for (question, answer) in [
        ("gpu-01.lab.example A", "10.77.0.51"),
        ("gpu_01.lab.example A", "10.77.0.51"),
        ("10.77.0.51", "gpu-01.lab.example."),
        ("db-1.lab.example A", "10.77.0.53"),
        ("db_1.lab.example A", "10.77.0.52"),
        ("10.77.0.52", "db_1.lab.example."),
    ] {
        assert_eq!(ask_from(&world, INSIDE, question), answer, "{question}");
    }
    let machine = world.state.machine_record("db_1").unwrap();
    let warnings = world.state.name_warnings(&machine.object).concat();
    assert!(
        warnings.contains("its OS calls itself db-1.lab.example"),
        "{warnings}"
    );
}

#[test]
fn the_name_of_a_machines_os_takes_none_from_a_client_or_a_wildcard() {
    let site = "
- {kind: zone, name: lab.example, records: [{name: '*', value: 10.77.0.8}]}
- {kind: machine, name: gpu_01, macs: ['52:54:00:00:01:01']}
- {kind: machine, name: off_1, macs: ['52:54:00:00:01:02']}
- {kind: reservation, address: 10.77.0.51, mac: '52:54:00:00:01:01'}
";
    let mut world = World::of(site);
    let leased = lease_as(&mut world, MAC, "gpu-01");
    check(
        &world,
        &[
            ("off-1.lab.example A", "10.77.0.8"),
            ("gpu-01.lab.example A", &leased.to_string()),
            (&leased.to_string(), "gpu-01.lab.example."),
            ("10.77.0.51", "gpu_01.lab.example."),
        ],
    );
    let machine = world.state.machine_record("gpu_01").unwrap();
    let warnings = world.state.name_warnings(&machine.object).concat();
    assert!(warnings.contains("the DHCP client at"), "{warnings}");

    world.answer(&release(MAC, leased)).unwrap();
    check(&world, &[("gpu-01.lab.example A", "10.77.0.51")]);
}

//! Which messages are answered, and with which address.

use std::net::IpAddr;

use MessageType::{
    Advertise, Confirm, Decline, InformationRequest, Rebind, Release, Renew, Reply, Request,
    Solicit,
};
use muster_render::addressee;
use muster_storage::model::{AlertKind, ObjectKind};

use super::*;

const SUCCESS: Option<u16> = Some(0);
const NO_ADDRESSES: Option<u16> = Some(2);
const NOT_ON_LINK: Option<u16> = Some(4);
const NO_PREFIXES: Option<u16> = Some(6);

const ELSEWHERE: &str = "2001:db8:99::5";
const NEIGHBOUR: &str = "2001:db8:77::99";

#[test]
fn an_advertise_repeats_the_transaction_the_duid_and_the_iaid() {
    let world = site("");
    let Message {
        kind,
        transaction,
        options,
    } = Query::new(&world, Solicit)
        .ask(&world)
        .unwrap()
        .reply
        .message;
    assert_eq!((kind, transaction), (Advertise, [7, 8, 9]));
    assert_eq!(options.get(code::CLIENT_ID), Some(DUID));
    let granted = Association::decode(options.get(code::IA_NA).unwrap()).unwrap();
    assert_eq!(
        (granted.id, granted.renew_secs, granted.rebind_secs),
        (IAID, 500, 800)
    );
    assert_eq!(granted.addresses().collect::<Vec<_>>(), [ip6(OWN)]);
    assert_eq!(options.get(code::PREFERENCE), Some(&[255][..]));
}

#[test]
fn all_nodes_give_the_same_answer() {
    let mut world = site("");
    let first = Query::new(&world, Solicit).options(&world);
    let request =
        Query::new(&world, Request).with(code::SERVER_ID, first.get(code::SERVER_ID).unwrap());
    world.node = world.state.member_named("b").unwrap().id;
    assert_eq!(Query::new(&world, Solicit).options(&world), first);
    assert_eq!(request.address(&world), OWN);
}

#[test]
fn every_duid_and_iaid_of_a_nic_gets_one_address() {
    let world = site("");
    let of_other_nic = b"\0\x03\0\x01\x52\x54\0\0\0\x51";
    for (duid, iaid) in [
        (DUID, [0; 4]),
        (b"\0\x04fedcba9876543210", IAID),
        (of_other_nic, [0xff; 4]),
    ] {
        let query = Query::new(&world, Request)
            .with(code::CLIENT_ID, duid)
            .with(code::IA_NA, association(iaid, &[]));
        assert_eq!(query.address(&world), OWN, "{duid:?}");
    }
}

#[test]
fn invalid_messages_and_those_for_other_servers_get_no_answer() {
    let world = site("");
    let (query, own) = (|kind| Query::new(&world, kind), server_duid(&world.state));
    let mut rows = vec![
        (query(Advertise), Silence::NotARequest),
        (query(Reply), Silence::NotARequest),
        (query(InformationRequest).naming(&[]), Silence::Invalid),
        (
            query(InformationRequest).with(code::SERVER_ID, DUID),
            Silence::OtherServer,
        ),
        (
            query(Solicit).with(code::IA_NA, [1, 2, 3]),
            Silence::Invalid,
        ),
        (
            query(Solicit).with(code::CLIENT_ID, [0; 131]),
            Silence::NoClientId,
        ),
        (query(Confirm), Silence::NothingToConfirm),
    ];
    for kind in [Request, Renew, Release, Decline] {
        rows.push((
            query(kind).with(code::SERVER_ID, DUID),
            Silence::OtherServer,
        ));
        rows.push((query(kind).without(code::SERVER_ID), Silence::Invalid));
    }
    for kind in [Solicit, Confirm, Rebind] {
        rows.push((
            query(kind).with(code::SERVER_ID, own.clone()),
            Silence::Invalid,
        ));
    }
    for kind in [Solicit, Request, Confirm, Renew, Rebind, Release, Decline] {
        rows.push((query(kind).without(code::CLIENT_ID), Silence::NoClientId));
        let mut unicast = query(kind);
        unicast.arrival.destination = ip6("2001:db8:77::11");
        rows.push((unicast, Silence::Unicast));
    }
    for (query, silence) in rows {
        assert_eq!(query.ask(&world), Err(silence), "{:?}", query.packet);
    }
    assert!(
        query(InformationRequest)
            .without(code::CLIENT_ID)
            .ask(&world)
            .is_ok()
    );
}

#[test]
fn rapid_commit_gets_an_advertise() {
    const RAPID_COMMIT: u16 = 14;
    let world = site("");
    let answer = Query::new(&world, Solicit)
        .with(RAPID_COMMIT, [])
        .ask(&world)
        .unwrap()
        .reply
        .message;
    assert_eq!(
        (answer.kind, answer.options.get(RAPID_COMMIT)),
        (Advertise, None)
    );
}

#[test]
fn a_node_without_a_quorum_answers_and_asks_clients_to_prefer_others() {
    let mut world = site("");
    world.quorum = false;
    for kind in [Request, Renew, Rebind] {
        assert_eq!(
            Query::new(&world, kind).naming(&[OWN]).granted(&world),
            [(OWN.to_owned(), 1000)],
            "{kind:?}"
        );
    }
    assert_eq!(
        Query::new(&world, Solicit)
            .options(&world)
            .get(code::PREFERENCE),
        Some(&[0][..])
    );
}

#[test]
fn a_draining_node_answers_only_if_no_other_can() {
    let mut world = site("");
    let query = Query {
        is_draining: true,
        ..Query::new(&world, Solicit)
    };
    assert_eq!(query.ask(&world), Err(Silence::Draining));
    world.dead = world.state.member_named("b").map(|member| member.id);
    assert_eq!(query.address(&world), OWN);
}

#[test]
fn foreign_addresses_end() {
    let world = site("");
    let granted = |kind| {
        Query::new(&world, kind)
            .naming(&[NEIGHBOUR, OWN, ELSEWHERE])
            .granted(&world)
    };
    let [own, neighbour, elsewhere] = [(OWN, 1000), (NEIGHBOUR, 0), (ELSEWHERE, 0)]
        .map(|(address, secs)| (address.to_owned(), secs));
    assert_eq!(granted(Renew), [own.clone(), neighbour, elsewhere.clone()]);
    assert_eq!(
        granted(Rebind),
        [own, elsewhere],
        "an address from the former server expires by itself"
    );
    let refused = Query::new(&world, Request)
        .naming(&[ELSEWHERE])
        .options(&world);
    assert_eq!(
        status(
            &Association::decode(refused.get(code::IA_NA).unwrap())
                .unwrap()
                .options
        ),
        NOT_ON_LINK
    );
}

#[test]
fn a_confirm_says_whether_the_client_has_moved() {
    let world = site("");
    let confirm = |addresses: &[&str]| Query::new(&world, Confirm).naming(addresses);
    assert_eq!(status(&confirm(&[OWN]).options(&world)), SUCCESS);
    assert_eq!(
        status(&confirm(&["2001:db8:78:0:5054:ff:fe00:50"]).options(&world)),
        NOT_ON_LINK
    );
    let mut two_prefixes = confirm(&[OWN, ELSEWHERE]);
    assert_eq!(status(&two_prefixes.options(&world)), NOT_ON_LINK);
    two_prefixes.arrival.link.push(ip6("2001:db8:99::11"));
    assert_eq!(status(&two_prefixes.options(&world)), SUCCESS);
}

#[test]
fn a_release_succeeds_and_changes_nothing() {
    let world = site("");
    let answer = Query::new(&world, Release)
        .naming(&[OWN])
        .ask(&world)
        .unwrap();
    assert_eq!(status(&answer.reply.message.options), SUCCESS);
    assert_eq!((answer.step, answer.alert), (None, None));
}

#[test]
fn a_decline_of_the_own_address_raises_one_alert() {
    let mut world = site("");
    let mut alerts = Vec::new();
    for name in ["a", "b"] {
        world.node = world.state.member_named(name).unwrap().id;
        for address in [OWN, NEIGHBOUR] {
            let answer = Query::new(&world, Decline)
                .naming(&[address])
                .ask(&world)
                .unwrap();
            assert_eq!(status(&answer.reply.message.options), SUCCESS);
            alerts.extend(answer.alert);
        }
    }
    let (subnet, address, client) = ("lab".to_owned(), ip6(OWN), Some(Mac(MAC)));
    assert_eq!(
        alerts,
        [AlertKind::AddressDeclined {
            subnet,
            address,
            client
        }]
    );
}

#[test]
fn an_information_request_gets_dns_and_the_boot_url_but_no_address() {
    let world = site("");
    let options = Query::new(&world, InformationRequest)
        .by_pxe()
        .options(&world);
    assert_eq!(
        options.get(code::DNS_SERVERS),
        Some(&ip6("2001:db8:77::53").octets()[..])
    );
    assert_eq!(
        options.get(code::DOMAIN_LIST),
        Some(&b"\x03lab\x07example\0"[..])
    );
    assert_eq!(
        options.get(code::BOOT_URL),
        Some(&b"tftp://[2001:db8:77::11]/snponly.efi"[..])
    );
    assert_eq!(options.get(code::IA_NA), None);
}

#[test]
fn prefixes_and_second_addresses_are_refused_beside_the_address() {
    let world = site("");
    let query = Query::new(&world, Solicit)
        .and(code::IA_NA, association([5; 4], &[]))
        .and(code::IA_PD, association([6; 4], &[]));
    assert_eq!(query.address(&world), OWN);
    let options = query.options(&world);
    let refusal = |value: Option<&[u8]>| {
        let association = Association::decode(value.unwrap()).unwrap();
        (
            association.id,
            status(&association.options),
            association.addresses().count(),
        )
    };
    assert_eq!(
        refusal(options.all(code::IA_NA).nth(1)),
        ([5; 4], NO_ADDRESSES, 0)
    );
    assert_eq!(refusal(options.get(code::IA_PD)), ([6; 4], NO_PREFIXES, 0));
}

#[test]
fn the_mode_says_who_is_served() {
    for (mode, known, unknown) in [
        ("full", None, None),
        ("known-only", None, Some(Silence::UnknownClient)),
        ("'off'", Some(Silence::NoSubnet), Some(Silence::NoSubnet)),
    ] {
        let world = site(&format!(
            "- {{kind: subnet6, name: lab, cidr: '2001:db8:77::/64', mode: {mode}}}"
        ));
        let mut query = Query::new(&world, Solicit);
        assert_eq!(query.ask(&world).err(), known, "{mode}");
        query.arrival.frame_source = Some(Mac(crate::world::OTHER));
        assert_eq!(query.ask(&world).err(), unknown, "{mode}");
    }
}

#[test]
fn only_the_address_of_its_nic_belongs_to_a_machine() {
    let mut world = site("");
    // Without any IPv4 subnet, an IPv4 address must not count as one from another DHCP server.
    world.apply(Command::Delete {
        kind: ObjectKind::Subnet,
        key: "lab".to_owned(),
    });
    let machine = world.state.machine("web1").unwrap();
    let mut anonymous = Query::new(&world, Solicit);
    (anonymous.arrival.frame_source, anonymous.arrival.source) = (None, ip6("fe80::1234"));
    for (address, is_its) in [
        (OWN, true),
        ("2001:db8:78:0:5054:ff:fe00:50", true),
        ("2001:db8:77:0:5054:ff:fe00:51", false),
        ("2001:db8:99:0:5054:ff:fe00:50", false),
        (LINK_LOCAL, false),
        (NEIGHBOUR, false),
        (&anonymous.address(&world), false),
        ("10.77.0.100", false),
    ] {
        let address: IpAddr = address.parse().unwrap();
        assert_eq!(
            addressee::is_of(&world.state, machine, address),
            is_its,
            "{address}"
        );
    }
}

#[test]
fn a_machine_that_is_known_by_ipv4_must_take_its_address_by_dhcpv6() {
    let mut world = site("- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50'}");
    let is_its = |world: &World, address: &str| {
        addressee::is_of(
            &world.state,
            world.state.machine("web1").unwrap(),
            ip6(address).into(),
        )
    };
    assert!(!is_its(&world, OWN));
    Query::new(&world, Request).by_pxe().record(&mut world);
    assert!(is_its(&world, OWN));
    assert!(!is_its(&world, "2001:db8:78:0:5054:ff:fe00:50"));
}

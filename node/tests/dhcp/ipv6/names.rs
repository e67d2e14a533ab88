//! AAAA and PTR records.

use hickory_proto::rr::Name;

use super::relays::from_far;
use super::*;
use crate::names::check;

const ZONE: &str = "- {kind: zone, name: lab.example, records: [{name: ntp, type: AAAA, value: '2001:db8:77::9'}]}\n";
const NO_DATA: &str = "SOA lab.example.";
const REVERSE_ZONE: &str = "0.0.0.0.7.7.0.0.8.b.d.0.1.0.0.2.ip6.arpa";

fn reverse(address: &str) -> String {
    format!(
        "{} PTR",
        Name::from(ip6(address)).to_string().trim_end_matches('.')
    )
}

#[test]
fn a_machine_has_the_addresses_of_its_os_and_of_its_last_boot() {
    let mut world = site(ZONE);
    check(&world, &[("web1.lab.example AAAA", NO_DATA)]);
    Query::new(&world, MessageType::Request).record(&mut world);
    check(
        &world,
        &[
            ("web1.lab.example AAAA", OWN),
            ("web1.lab.example A", NO_DATA),
        ],
    );

    let mut moved = from_far(&world);
    moved.packet.message = Query::new(&world, MessageType::Request).packet.message;
    moved.record(&mut world);
    // One MAC in two VLANs: both addresses stay, and further requests write nothing.
    let both = format!("{OWN}, 2001:db8:78:0:5054:ff:fe00:50");
    check(&world, &[("web1.lab.example AAAA", &both)]);
    assert_eq!(Query::new(&world, MessageType::Renew).record(&mut world), 0);
    assert_eq!(moved.record(&mut world), 0);

    moved.by_pxe().record(&mut world);
    check(
        &world,
        &[("web1.lab.example AAAA", "2001:db8:78:0:5054:ff:fe00:50")],
    );

    world.write("- {kind: zone, name: lab.example, subnets: [lab]}");
    check(&world, &[("web1.lab.example AAAA", NO_DATA)]);
    world.write("- {kind: zone, name: lab.example, subnets: [far]}");
    check(
        &world,
        &[("web1.lab.example AAAA", "2001:db8:78:0:5054:ff:fe00:50")],
    );
    world.write("- {kind: subnet6, name: far, cidr: '2001:db8:79::/64'}");
    check(&world, &[("web1.lab.example AAAA", NO_DATA)]);
}

#[test]
fn nodes_have_addresses_of_both_families() {
    check(
        &site(ZONE),
        &[
            ("b.lab.example AAAA", "2001:db8:77::12"),
            ("b.lab.example A", "10.77.0.2"),
        ],
    );
}

#[test]
fn addresses_resolve_to_machines_nodes_and_records() {
    let (no_data, no_name) = (
        format!("SOA {REVERSE_ZONE}."),
        format!("SOA {REVERSE_ZONE}., NXDomain"),
    );
    check(
        &site(ZONE),
        &[
            (&reverse(OWN), "web1.lab.example."),
            (&reverse("2001:db8:77::12"), "b.lab.example."),
            (&reverse("2001:db8:77::9"), "ntp.lab.example."),
            (&reverse("2001:db8:77:0:5054:ff:fe00:51"), &no_name),
            (&format!("x.{}", reverse(OWN)), &no_name),
            (&format!("5.0.5.{REVERSE_ZONE} PTR"), &no_data),
            (
                &format!("{REVERSE_ZONE} NS"),
                "a.lab.example., b.lab.example.",
            ),
            (&reverse("2001:db8:99::1"), "Refused"),
        ],
    );
}

#[test]
fn a_machine_with_ipv4_gets_no_record_from_its_firmware() {
    let mut world = site(ZONE);
    let os = Query::new(&world, MessageType::Request);
    let firmware = os.clone().by_pxe();
    world.lease(MAC);
    firmware.record(&mut world);
    check(&world, &[("web1.lab.example AAAA", NO_DATA)]);

    assert_eq!(os.record(&mut world), 1);
    assert_eq!(os.record(&mut world), 0);
    firmware.record(&mut world);
    check(&world, &[("web1.lab.example AAAA", OWN)]);
}

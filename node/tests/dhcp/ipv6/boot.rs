//! What firmware is told to load, and what the timeline says of it.

use MessageType::{Renew, Request, Solicit};
use muster_storage::model::TimelineStep;

use super::relays::from_far;
use super::*;

impl Query {
    fn by_http(self) -> Self {
        self.by_firmware("HTTPClient:Arch:00016:UNDI:003001", 16)
    }

    fn by_ipxe(self) -> Self {
        self.by_pxe().with(code::USER_CLASS, *b"\0\x04iPXE")
    }

    fn url(&self, world: &World) -> Option<String> {
        let options = self.options(world);
        Some(String::from_utf8(options.get(code::BOOT_URL)?.to_vec()).unwrap())
    }
}

#[test]
fn each_firmware_gets_a_url_that_it_can_load() {
    let world = site("");
    let query = || Query::new(&world, Solicit);
    for (query, url, is_http_boot) in [
        (
            query().by_pxe(),
            "tftp://[2001:db8:77::11]/snponly.efi",
            false,
        ),
        (
            query().by_firmware("PXEClient", 11),
            "tftp://[2001:db8:77::11]/ipxe-arm64.efi",
            false,
        ),
        (
            query().by_http(),
            "http://[2001:db8:77::11]:8091/snponly.efi",
            true,
        ),
        (
            query().by_ipxe(),
            "http://[2001:db8:77::11]:8091/boot.ipxe?mac=52:54:00:00:00:50",
            false,
        ),
        (
            from_far(&world).by_pxe(),
            "tftp://[2001:db8:77::11]/snponly.efi",
            false,
        ),
    ] {
        assert_eq!(query.url(&world).as_deref(), Some(url));
        let class = is_http_boot.then_some(&b"\0\0\x01\x57\0\x0aHTTPClient"[..]);
        assert_eq!(
            query.options(&world).get(code::VENDOR_CLASS),
            class,
            "{url}"
        );
    }
}

#[test]
fn operating_systems_and_unknown_architectures_get_no_url() {
    const REQUESTED_OPTIONS: u16 = 6;
    let world = site("");
    let query =
        || Query::new(&world, Solicit).with(REQUESTED_OPTIONS, code::BOOT_URL.to_be_bytes());
    for query in [
        query(),
        query().by_firmware("d-i", 7),
        query().by_firmware("PXEClient", 14),
    ] {
        assert_eq!(
            (query.url(&world), query.address(&world)),
            (None, OWN.to_owned())
        );
    }
}

#[test]
fn firmware_is_sent_to_a_virtual_ip_that_is_held() {
    let world = site(
        "- {kind: subnet6, name: lab, cidr: '2001:db8:77::/64', service_address: '2001:db8:77::10'}",
    );
    let held = |query| Query {
        holds_virtual_ip: true,
        ..query
    };
    let query = || Query::new(&world, Solicit);
    for (query, url) in [
        (query().by_pxe(), "tftp://[2001:db8:77::11]/snponly.efi"),
        (
            held(query()).by_pxe(),
            "tftp://[2001:db8:77::10]/snponly.efi",
        ),
        (
            held(query()).by_ipxe(),
            "tftp://[2001:db8:77::10]/boot.ipxe-01-52-54-00-00-00-50",
        ),
        (
            held(from_far(&world)).by_http(),
            "http://[2001:db8:77::10]:8091/snponly.efi",
        ),
    ] {
        assert_eq!(query.url(&world).as_deref(), Some(url));
    }
}

#[test]
fn a_node_that_lacks_the_loader_names_another_one() {
    let mut world = site("");
    world.lacking = vec!["snponly"];
    let url = Query::new(&world, Solicit).by_pxe().url(&world);
    assert_eq!(url.as_deref(), Some("tftp://[2001:db8:77::12]/snponly.efi"));
}

#[test]
fn the_subnet_chooses_loaders() {
    let loaders =
        "{uefi-x64: ipxe.efi, http-x64: 'http://[2001:db8::80]/grub.efi', ipxe-x64: menu.ipxe}";
    let world = site(&format!(
        "- {{kind: subnet6, name: lab, cidr: '2001:db8:77::/64', loaders: {loaders}}}"
    ));
    let query = || Query::new(&world, Solicit);
    for (query, url) in [
        (query().by_pxe(), "tftp://[2001:db8:77::11]/ipxe.efi"),
        (query().by_http(), "http://[2001:db8::80]/grub.efi"),
        (query().by_ipxe(), "http://[2001:db8:77::11]:8091/menu.ipxe"),
    ] {
        assert_eq!(query.url(&world).as_deref(), Some(url));
    }
}

#[test]
fn a_timeline_has_each_exchange_of_the_firmware_once_and_no_renewal() {
    let mut world = site("");
    let [solicit, request, renew] = [Solicit, Request, Renew].map(|kind| Query::new(&world, kind));
    for (query, writes) in [
        (renew.clone(), 1),
        (renew, 0),
        (request.clone(), 0),
        (solicit.by_pxe(), 1),
        (request.by_pxe(), 1),
    ] {
        assert_eq!(query.record(&mut world), writes, "{:?}", query.packet);
    }
    let timeline = world
        .state
        .timeline(world.state.machine("web1").unwrap().uuid)
        .unwrap();
    let steps: Vec<TimelineStep> = timeline
        .facts
        .iter()
        .map(|fact| fact.step.clone())
        .collect();
    let address = ip6(OWN);
    assert_eq!(
        steps,
        [
            TimelineStep::OsBound6 { address },
            TimelineStep::Offered6 { address },
            TimelineStep::Bound6 { address }
        ]
    );
}

//! Boot data of particular configurations. A report would do for the seeded ones, but these must be carried over.

use std::net::Ipv4Addr;

use muster_import::{Field, ImportSource};

use crate::clients::{self, AskingClient, Device};
use crate::is_warning;
use crate::offer::Offer;
use crate::rules::SwitchedSite;
use crate::servers::{DNSMASQ, Lab};
use crate::world::NODE;

const BOOT_SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 5);

const ISC_LAB: &str = "max-lease-time 43200;
    subnet 10.77.0.0 netmask 255.255.255.0 { range 10.77.0.100 10.77.0.149; }";
const DNSMASQ_LAB: &str = "no-ping\nport=0\ndhcp-range=10.77.0.100,10.77.0.149\n";
const DNSMASQ_PROXY: &str = "port=0\ndhcp-range=10.77.0.255,proxy\n";
const PI: &str = "pxe-service=0,\"Raspberry Pi Boot\"\n";

fn kea_lab(fields: &str) -> String {
    let pools = r#"[{"pool": "10.77.0.100-10.77.0.149"}]"#;
    format!(
        r#"{{"Dhcp4": {{"subnet4": [{{"subnet": "10.77.0.0/24", "pools": {pools}, {fields}}}]}}}}"#
    )
}

fn warned_fields(site: &SwitchedSite) -> Vec<Field> {
    let warnings = site.findings.iter().filter(|finding| is_warning(finding));
    Vec::from_iter(warnings.flat_map(|finding| finding.fields.clone()))
}

/// An import whose report has no warning.
fn exact(source: ImportSource, configuration: &str) -> SwitchedSite {
    let site = SwitchedSite::import(source, configuration).unwrap();
    assert!(!site.findings.iter().any(is_warning), "{:?}", site.findings);
    site
}

fn client(device: Device, host: Option<u8>) -> AskingClient {
    let mut all = clients::all().into_iter();
    all.find(|client| client.device == device && client.host == host)
        .unwrap()
}

fn offer(site: &mut SwitchedSite, device: Device) -> Offer {
    site.offer(&client(device, None), None).unwrap()
}

/// Whether option 43 has the text that a Pi looks for.
fn has_pi_text(offer: &Offer) -> bool {
    let text = String::from_iter(
        "Raspberry Pi Boot"
            .bytes()
            .map(|byte| format!("{byte:02x}")),
    );
    offer.option(43).is_some_and(|menu| menu.contains(&text))
}

#[test]
fn a_next_server_alone_is_not_sent_as_option_66() {
    for (source, text) in [
        (
            ImportSource::Isc,
            format!("next-server 192.0.2.5; {ISC_LAB}"),
        ),
        (ImportSource::Kea, kea_lab(r#""next-server": "192.0.2.5""#)),
    ] {
        let mut site = exact(source, &text);
        for device in [Device::Phone, Device::Bios] {
            let offer = offer(&mut site, device);
            assert_eq!(offer.next_server, Some(BOOT_SERVER), "{text}");
            assert_eq!(offer.option(66), None, "{text}");
        }
    }
}

#[test]
fn option_66_alone_is_not_sent_as_next_server() {
    let text = format!("option tftp-server-name \"192.0.2.5\"; {ISC_LAB}");
    let offer = offer(&mut exact(ImportSource::Isc, &text), Device::Phone);
    assert_eq!(offer.option(66).unwrap(), "192.0.2.5");
    assert_eq!(offer.next_server, None);
}

#[test]
fn the_file_of_a_host_goes_to_its_ipxe_too() {
    let isc = r#"host a { hardware ethernet 52:54:00:00:00:01; fixed-address 10.77.0.11; filename "ipxe.efi"; }"#;
    let kea = r#""reservations": [{"hw-address": "52:54:00:00:00:01", "ip-address": "10.77.0.11", "boot-file-name": "ipxe.efi"}]"#;
    for (source, text) in [
        (ImportSource::Isc, format!("{ISC_LAB} {isc}")),
        (ImportSource::Kea, kea_lab(kea)),
    ] {
        let offer = exact(source, &text).offer(&client(Device::Ipxe, Some(1)), None);
        assert_eq!(offer.unwrap().boot_file().unwrap(), "ipxe.efi", "{text}");
    }
}

#[test]
fn dnsmasq_with_tftp_stays_the_next_server() {
    for (line, expected) in [("enable-tftp", Some(NODE)), ("", None)] {
        let mut site = exact(ImportSource::Dnsmasq, &format!("{DNSMASQ_LAB}{line}"));
        let offer = offer(&mut site, Device::Phone);
        assert_eq!(offer.next_server, expected, "{line}");
        assert_eq!(offer.option(66), None, "{line}");
    }
}

#[test]
fn only_an_ipxe_with_the_feature_gets_its_file() {
    let dnsmasq = "dhcp-match=set:web,175,19\ndhcp-boot=tag:web,http://192.0.2.5/menu\ndhcp-boot=undionly.kpxe";
    let isc = r#"option space ipxe; option ipxe-options code 175 = encapsulate ipxe;
        option ipxe.http code 19 = unsigned integer 8;
        if exists ipxe.http { filename "http://192.0.2.5/menu"; } else { filename "undionly.kpxe"; }"#;
    for (source, text) in [
        (ImportSource::Dnsmasq, format!("{DNSMASQ_LAB}{dnsmasq}")),
        (ImportSource::Isc, format!("{isc} {ISC_LAB}")),
    ] {
        let mut site = exact(source, &text);
        let files = [Device::IpxeWithHttp, Device::Ipxe, Device::Bios]
            .map(|device| offer(&mut site, device).boot_file().unwrap());
        let expected = ["http://192.0.2.5/menu", "undionly.kpxe", "undionly.kpxe"];
        assert_eq!(files, expected, "{text}");
    }
}

/// A Pi says of itself what a PC with a BIOS says.
#[test]
fn a_raspberry_pi_gets_its_text_and_the_old_server() {
    for range in [DNSMASQ_LAB, DNSMASQ_PROXY] {
        let mut site =
            SwitchedSite::import(ImportSource::Dnsmasq, &format!("{range}{PI}")).unwrap();
        assert_eq!(warned_fields(&site), [Field::Option(66)], "{range}");
        let pi = offer(&mut site, Device::Bios);
        assert!(has_pi_text(&pi), "{range}");
        assert_eq!(pi.option(60).unwrap(), "PXEClient", "{range}");
        assert_eq!(pi.option(66), Some(NODE.to_string()), "{range}");
        assert_eq!(pi.boot_file(), None, "{range}");
        for device in [Device::Uefi, Device::Phone] {
            let other = site.offer(&client(device, None), None);
            assert_eq!(other.is_some(), range == DNSMASQ_LAB, "{range}");
            assert!(other.is_none_or(|offer| !has_pi_text(&offer) && offer.option(66).is_none()));
        }
    }
}

#[test]
fn a_raspberry_pi_keeps_the_option_66_of_its_site() {
    let text = format!("{DNSMASQ_LAB}{PI}dhcp-option=66,\"192.0.2.5\"");
    let mut site = SwitchedSite::import(ImportSource::Dnsmasq, &text).unwrap();
    assert_eq!(
        offer(&mut site, Device::Bios).option(66).unwrap(),
        "192.0.2.5"
    );
}

#[test]
fn a_pc_beside_a_raspberry_pi_loads_its_file_without_a_menu() {
    for range in [DNSMASQ_LAB, DNSMASQ_PROXY] {
        let text = format!("{range}pxe-service=x86PC,Install,pxelinux\n{PI}");
        let mut site = SwitchedSite::import(ImportSource::Dnsmasq, &text).unwrap();
        let offer = offer(&mut site, Device::Bios);
        assert_eq!(offer.boot_file().unwrap(), "pxelinux.0", "{range}");
        assert!(has_pi_text(&offer), "{range}");
        assert!(offer.option(43).unwrap().starts_with("0x06010b"), "{range}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_raspberry_pi_gets_the_same_menu_as_from_dnsmasq() {
    let lab = Lab::new();
    let pi = [client(Device::Bios, None)];
    for range in [DNSMASQ_LAB, DNSMASQ_PROXY] {
        // The first ROMs need the three spaces.
        for line in [PI, "pxe-service=x86PC,\"Raspberry Pi Boot   \""] {
            let text = format!("{range}{line}");
            let old = lab.ask(&DNSMASQ, &text, &pi).unwrap().remove(0).unwrap();
            let mut site = SwitchedSite::import(ImportSource::Dnsmasq, &text).unwrap();
            let new = offer(&mut site, Device::Bios);
            assert!(has_pi_text(&old), "{text}");
            for code in [43, 60] {
                assert_eq!(old.option(code), new.option(code), "{code} of {text}");
            }
        }
    }
}

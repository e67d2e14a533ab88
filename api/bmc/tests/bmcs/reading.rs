//! What is read of a BMC: its system, its serial, its MACs, and why it cannot be used.

use std::sync::Arc;

use muster_bmc::BmcTarget;
use muster_bmc::order::BmcControl as _;
use muster_model::Bmc;
use rustls::server::Acceptor;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{NamedGroup, ServerConfig};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio_rustls::{LazyConfigAcceptor, TlsAcceptor};

use crate::Bench;
use crate::simulated::https::serve;
use crate::simulated::{ROOT, SYSTEM, SYSTEMS, Simulated, link};

const NICS: &str = "/redfish/v1/Systems/1/Cards";
const CHASSIS: &str = "/redfish/v1/Chassis/1";

async fn macs(simulated: Simulated) -> Vec<String> {
    let bench = Bench::start(simulated).await;
    let macs = bench.session().macs(None).await.unwrap_or_default();
    macs.iter().map(ToString::to_string).collect()
}

#[tokio::test(start_paused = true)]
async fn collections_have_pages_and_members_that_are_gone() {
    let mut simulated = Simulated::plain();
    let nic = json!({"MACAddress": "3C:EC:EF:00:00:01"});
    let nics = simulated.put_all(NICS, vec![nic]);
    simulated.system()["EthernetInterfaces"] = nics;
    for (path, member) in [(SYSTEMS, SYSTEM.to_owned()), (NICS, format!("{NICS}/0"))] {
        let gone = link(&format!("{path}/gone"));
        let next = format!("{path}?$skip=1");
        simulated.put(
            path,
            json!({"Members": [gone], "Members@odata.nextLink": next}),
        );
        // The last page names itself as the next one.
        simulated.put(
            &next,
            json!({"Members": [link(&member)], "Members@odata.nextLink": next}),
        );
    }
    assert_eq!(macs(simulated).await, ["3c:ec:ef:00:00:01"]);
}

#[tokio::test(start_paused = true)]
async fn a_nic_has_the_mac_in_use_and_its_permanent_one() {
    let mut simulated = Simulated::plain();
    let nics = vec![
        json!({"MACAddress": "02:17:A4:77:00:10", "PermanentMACAddress": "3C:EC:EF:00:00:01"}),
        json!({"MACAddress": "3C:EC:EF:00:00:02", "PermanentMACAddress": "00:00:00:00:00:00"}),
        // The USB link to the BMC.
        json!({"MACAddress": "BE:3A:F2:B6:05:9F"}),
    ];
    let nics = simulated.put_all(NICS, nics);
    simulated.system()["EthernetInterfaces"] = nics;
    let expected = [
        "02:17:a4:77:00:10",
        "3c:ec:ef:00:00:01",
        "3c:ec:ef:00:00:02",
    ];
    assert_eq!(macs(simulated).await, expected);
}

#[tokio::test(start_paused = true)]
async fn macs_are_found_on_the_adapters_of_a_chassis_that_is_not_shared() {
    const MAC: &str = "3c:ec:ef:00:00:01";
    let cases = [
        (
            "Ports",
            json!({"Ethernet": {"AssociatedMACAddresses": [MAC]}}),
        ),
        ("NetworkPorts", json!({"AssociatedNetworkAddresses": [MAC]})),
        (
            "NetworkDeviceFunctions",
            json!({"Ethernet": {"MACAddress": MAC}}),
        ),
    ];
    for (name, part) in cases {
        for (systems, expected) in [(1, &[MAC][..]), (2, &[])] {
            let mut simulated = Simulated::plain();
            let mut adapter = json!({});
            adapter[name] = simulated.put_all(&format!("{CHASSIS}/Parts"), vec![part.clone()]);
            let adapters = simulated.put_all(&format!("{CHASSIS}/Adapters"), vec![adapter]);
            let systems = vec![link(SYSTEM); systems];
            simulated.put(
                CHASSIS,
                json!({"NetworkAdapters": adapters, "Links": {"ComputerSystems": systems}}),
            );
            simulated.system()["Links"] = json!({"Chassis": [link(CHASSIS)]});
            assert_eq!(macs(simulated).await, expected, "{name}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_dell_without_a_manufacturer_says_its_service_tag() {
    const BOARD: &str = "CNIVC0017B0412";
    for (recorded, expected) in [(None, "7XK4Q93"), (Some(BOARD), BOARD)] {
        let mut simulated = Simulated::plain();
        simulated.at(ROOT)["Vendor"] = "Dell".into();
        simulated.system()["Manufacturer"] = " ".into();
        simulated.system()["SerialNumber"] = BOARD.into();
        simulated.system()["SKU"] = "7XK4Q93".into();
        let mut bench = Bench::start(simulated).await;
        bench.power.identity.serial = recorded.map(str::to_owned);
        let status = bench.session().status().await.unwrap();
        assert_eq!(status.identity.serial.as_deref(), Some(expected));
    }
}

fn target_at(listener: &TcpListener) -> BmcTarget {
    let bmc = Bmc {
        address: format!("https://{}", listener.local_addr().unwrap()),
        ..Bmc::default()
    };
    BmcTarget::new(&bmc, String::new(), |_| None).unwrap()
}

/// ring takes no signature of a key with 1024 bits, and makes none. So this BMC signs with a wrong key.
#[tokio::test]
#[allow(deprecated)] // Upstream prefers post-quantum algorithms, which need another C library.
async fn a_key_that_proves_nothing_is_named_with_the_way_out() {
    let make = || rcgen::generate_simple_self_signed(["controller".to_owned()]).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let key = make().signing_key.serialize_der().try_into().unwrap();
    let key = provider.key_provider.load_private_key(key).unwrap();
    let shown = CertifiedKey::new(vec![make().cert.der().clone()], key);
    let tls = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(shown)));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = target_at(&listener);
    tokio::spawn(serve(listener, TlsAcceptor::from(Arc::new(tls)), |_| {
        Some(Arc::default())
    }));
    let problem = target.offered_certificate().await.unwrap_err();
    for words in ["at least 2048 bits", "ipmi://"] {
        assert!(problem.detail.contains(words), "{problem}");
    }
}

/// The simulated BMC of the other tests chooses P-384 in any case, so these cover a BMC that declines the first offer.
#[tokio::test]
async fn the_fastest_key_exchange_is_offered_first() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = target_at(&listener);
    tokio::spawn(async move { target.offered_certificate().await });
    let (stream, _) = listener.accept().await.unwrap();
    let handshake = LazyConfigAcceptor::new(Acceptor::default(), stream)
        .await
        .unwrap();
    assert_eq!(
        handshake.client_hello().named_groups().unwrap(),
        [
            NamedGroup::X25519,
            NamedGroup::secp256r1,
            NamedGroup::secp384r1
        ]
    );
}

#[tokio::test]
async fn old_tls_is_named_with_the_way_out() {
    /// What a server says that shares no cipher suite with its client (RFC 5246 §7.4.1.3).
    const HANDSHAKE_FAILURE: [u8; 7] = [21, 3, 3, 0, 2, 2, 40];
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = target_at(&listener);
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(&HANDSHAKE_FAILURE).await.unwrap();
        let _ = stream.read_to_end(&mut Vec::new()).await;
    });
    let problem = target.offered_certificate().await.unwrap_err();
    for words in ["only old TLS", "update its firmware", "ipmi://"] {
        assert!(problem.detail.contains(words), "{problem}");
    }
}

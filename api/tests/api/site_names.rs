//! The names of the site, certificates of the company, and clients behind balancers, as seen over TLS.

mod balancers;
mod company;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use muster_api::server::{Serving, serve_tls};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::common::Api;

const NAME: &str = "muster.site.test";
const SETTINGS: &str = "/api/v1/settings/cluster";

struct NamedSite {
    api: Api,
    address: SocketAddr,
    /// The cluster's authority.
    ca: String,
}

impl NamedSite {
    async fn new(settings: Value) -> Self {
        let api = Api::new().await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let serving = Serving::new(axum::Router::new(), api.cluster.api_tls());
        serving.set_for(api.router.clone(), &api.cluster);
        tokio::spawn(serve_tls(listener, serving, api.stop.clone()));
        let site = Self {
            ca: api.cluster.ca_pem(),
            api,
            address,
        };
        site.set(settings).await;
        site
    }

    async fn set(&self, settings: Value) {
        self.api.patch(SETTINGS, &settings).await.expect(200);
    }

    /// The certificate that a client gets which asks for a name. None if it does not verify by this authority.
    async fn shown(&self, name: &str, ca: &str) -> Option<CertificateDer<'static>> {
        let stream = TcpStream::connect(self.address).await.unwrap();
        let stream = handshake(stream, name, ca).await.ok()?;
        Some(stream.get_ref().1.peer_certificates().unwrap()[0].clone())
    }
}

fn client(ca: &str) -> TlsConnector {
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_slice(ca.as_bytes()).unwrap())
        .unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(muster_raft::crypto()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    TlsConnector::from(Arc::new(config))
}

async fn handshake(stream: TcpStream, name: &str, ca: &str) -> io::Result<TlsStream<TcpStream>> {
    let name = ServerName::try_from(name.to_owned()).unwrap();
    client(ca).connect(name, stream).await
}

#[tokio::test]
async fn a_client_resumes_its_session_however_many_came_after_it() {
    let site = NamedSite::new(json!({})).await;
    let visit = async |client: &TlsConnector| {
        let stream = TcpStream::connect(site.address).await.unwrap();
        let mut stream = client
            .connect(site.address.ip().into(), stream)
            .await
            .unwrap();
        stream
            .write_all(b"GET /ca.pem HTTP/1.0\r\n\r\n")
            .await
            .unwrap();
        stream.read_to_end(&mut Vec::new()).await.unwrap();
        stream.get_ref().1.handshake_kind()
    };
    let first = client(&site.ca);
    assert_eq!(visit(&first).await, Some(rustls::HandshakeKind::Full));
    // More than the session cache of rustls holds.
    for _ in 0..300 {
        visit(&client(&site.ca)).await;
    }
    assert_eq!(visit(&first).await, Some(rustls::HandshakeKind::Resumed));
}

#[tokio::test]
async fn the_cluster_vouches_for_names_as_long_as_the_site_has_them() {
    let site = NamedSite::new(json!({})).await;
    for (names, valid) in [
        (json!([]), [false, false, false]),
        (json!(["Muster.Site.test"]), [true, false, false]),
        (json!(["127.0.0.9", "fd00::9"]), [false, true, true]),
        (json!([]), [false, false, false]),
    ] {
        site.set(json!({"site_names": names})).await;
        for (name, valid) in [NAME, "127.0.0.9", "fd00::9"].into_iter().zip(valid) {
            assert_eq!(
                site.shown(name, &site.ca).await.is_some(),
                valid,
                "{name} of {names}"
            );
        }
        for own in ["127.0.0.1", "localhost", site.api.cluster.node_name()] {
            assert!(
                site.shown(own, &site.ca).await.is_some(),
                "{own} with {names}"
            );
        }
    }
}

#[tokio::test]
async fn no_name_of_the_site_passes_as_a_peer() {
    let site = NamedSite::new(json!({"site_names": [NAME]})).await;
    let peer = format!("n7.{}.MUSTER.internal", site.api.cluster.cluster_id());
    for name in [
        &peer,
        "peer.muster.internal",
        "10.1.2",
        "https://muster.test",
        "*.site.test",
    ] {
        let (_, detail) = site
            .api
            .patch(SETTINGS, &json!({"site_names": [name]}))
            .await
            .problem(422);
        assert!(detail.contains(name), "{detail}");
    }
    let der = site.shown(NAME, &site.ca).await.unwrap();
    let (_, shown) = x509_parser::parse_x509_certificate(&der).unwrap();
    assert!(
        !shown
            .extended_key_usage()
            .unwrap()
            .unwrap()
            .value
            .client_auth
    );
    let names = format!("{:?}", shown.subject_alternative_name());
    assert!(
        names.contains(NAME) && !names.contains("muster.internal"),
        "{names}"
    );
}

#[tokio::test]
async fn pages_of_the_site_may_call_every_node() {
    let NamedSite { api, .. } = NamedSite::new(json!({"site_names": [NAME, "fd00::9"]})).await;
    let port = api
        .cluster
        .read(|state| state.members().next().unwrap().api_port);
    for (host, status) in [(NAME, 204), ("[fd00::9]", 204), ("other.site.test", 403)] {
        let origin = format!("origin: https://{host}:{port}");
        let headers = [&origin, "access-control-request-method: PUT"];
        api.call("OPTIONS", SETTINGS, &headers, "")
            .await
            .expect(status);
    }
}

//! What a syslog server gets.

use muster_storage::journal::{Act, ActEnding, Receiver, Stream};
use muster_storage::model::{Object, Settings, Syslog};
use muster_storage::{Actor, Command};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::common::Api;
use crate::webhooks::receiver::{self_signed, soon, until};

struct SyslogTestServer(TcpListener, TlsAcceptor);

struct SyslogConnection(BufReader<TlsStream<TcpStream>>);

impl SyslogTestServer {
    async fn of(api: &Api) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (tls, ca) = self_signed("127.0.0.1", 2999);
        let syslog = json!({"address": listener.local_addr().unwrap(), "ca": ca});
        api.apply(&json!([{"kind": "settings", "syslog": syslog}]))
            .await
            .expect(200);
        Self(listener, tls)
    }

    async fn accept(&self) -> SyslogConnection {
        let (stream, _) = soon("a connection", self.0.accept()).await.unwrap();
        SyslogConnection(BufReader::new(self.1.accept(stream).await.unwrap()))
    }
}

impl SyslogConnection {
    /// The next message, and the JSON in it.
    async fn next(&mut self) -> (String, Value) {
        let mut length = Vec::new();
        soon("a message", self.0.read_until(b' ', &mut length))
            .await
            .unwrap();
        let mut message = vec![0; String::from_utf8(length).unwrap().trim().parse().unwrap()];
        soon("its end", self.0.read_exact(&mut message))
            .await
            .unwrap();
        let message = String::from_utf8(message).unwrap();
        let entry = serde_json::from_str(message.split_once("\"] ").unwrap().1).unwrap();
        (message, entry)
    }
}

#[tokio::test]
async fn messages_keep_their_form_whatever_they_say() {
    let api = Api::new().await.working();
    let mut connection = SyslogTestServer::of(&api).await.accept().await;
    let (message, entry) = connection.next().await;
    let (at, node) = (entry["at"].as_str().unwrap(), api.cluster.node_name());
    assert!(
        message.starts_with(&format!("<109>1 {at} {node} muster - settings.")),
        "{message}"
    );
    let (number, digest) = api.cluster.read(|state| state.journal_head(Stream::Audit));
    for param in [
        format!(" id=\"audit-{number}\" actor=\"admin\""),
        format!(" digest=\"{digest}\"]"),
    ] {
        assert!(message.contains(&param), "{message}");
    }

    let key = "a\"]\\\n<0>ü\u{9b}🙂";
    let act = Act::new(Actor("joe".to_owned()), None, "deleted", "machine", key);
    api.propose(Command::Note(vec![Act {
        outcome: ActEnding::Refused,
        ..act
    }]))
    .await;
    let (message, entry) = connection.next().await;
    assert!(
        message.starts_with("<108>1 ") && !message.contains(char::is_control),
        "{message}"
    );
    assert!(message.contains(r#" key="a\"\]\\ <0>ü 🙂" "#), "{message}");
    assert_eq!(entry["key"], key);

    api.put(
        "/api/v1/templates/long",
        &json!({"contents": "ü".repeat(9000)}),
    )
    .await
    .expect(201);
    let (message, entry) = connection.next().await;
    assert!(message.len() <= 8000);
    assert_eq!(entry["key"], "long");
    assert!(
        entry["omitted"]
            .as_array()
            .unwrap()
            .contains(&json!("object")),
        "{entry}"
    );
}

#[tokio::test]
#[ignore = "slow"]
async fn what_a_broken_connection_may_have_lost_is_sent_again() {
    let api = Api::new().await.working();
    let server = SyslogTestServer::of(&api).await;
    let first = server.accept().await.next().await;
    let mut connection = server.accept().await;
    assert_eq!(connection.next().await, first);
    until(&api, "the problem", |state| {
        state.delivery(&Receiver::Syslog).unwrap().problem.is_some()
    })
    .await;
    until(&api, "its end", |state| {
        state.delivery(&Receiver::Syslog).unwrap().problem.is_none()
    })
    .await;

    drop(connection);
    api.put("/api/v1/profiles/later", &json!({}))
        .await
        .expect(201);
    assert_eq!(server.accept().await.next().await.1["key"], "later");
}

#[tokio::test]
async fn the_server_is_told_who_turned_it_off() {
    let api = Api::new().await.working();
    let mut connection = SyslogTestServer::of(&api).await.accept().await;
    connection.next().await;
    api.patch("/api/v1/settings/cluster", &json!({"syslog": null}))
        .await
        .expect(200);
    let (message, entry) = connection.next().await;
    assert!(
        entry["actor"] == "admin" && entry["changes"].to_string().contains("syslog"),
        "{message}"
    );
    assert!(
        soon("the end", connection.0.fill_buf())
            .await
            .unwrap()
            .is_empty()
    );
}

#[test]
fn an_address_is_a_host_with_or_without_a_port() {
    for (is_good, addresses) in [
        (
            true,
            "logs logs.example.org:10514 10.0.0.1 10.0.0.1:6514 fd00::1 [fd00::1] [fd00::1]:6514",
        ),
        (
            false,
            "tls://logs udp://logs:514 @@logs logs: logs:0 logs:70000 :6514",
        ),
    ] {
        for address in addresses.split(' ') {
            let syslog = Some(Syslog {
                address: address.to_owned(),
                ca: None,
            });
            let settings = Object::Settings(Box::new(Settings {
                syslog,
                ..Settings::default()
            }));
            assert_eq!(
                muster_journal::webhooks::check(&settings).is_ok(),
                is_good,
                "{address}"
            );
        }
    }
}

#[tokio::test]
async fn a_server_that_asks_for_a_client_certificate_gets_it() {
    let api = Api::new().await.working();
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::default();
    params.extended_key_usages = vec![rcgen::ExtendedKeyUsagePurpose::ClientAuth];
    let own = params.self_signed(&key).unwrap();
    let certificate =
        json!({"chain": own.pem(), "private_key": key.serialize_pem(), "for_syslog": true});
    let stored = api
        .put("/api/v1/certificates/logs", &certificate)
        .await
        .expect(201);
    assert_eq!(stored.json()["available"], true);

    let mut roots = rustls::RootCertStore::empty();
    roots.add(own.der().clone()).unwrap();
    let crypto = std::sync::Arc::new(muster_raft::crypto());
    let clients =
        rustls::server::WebPkiClientVerifier::builder_with_provider(roots.into(), crypto.clone());
    let SyslogTestServer(listener, usual) = SyslogTestServer::of(&api).await;
    let strict = rustls::ServerConfig::builder_with_provider(crypto)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(clients.build().unwrap())
        .with_cert_resolver(usual.config().cert_resolver.clone());
    let mut connection = SyslogTestServer(listener, std::sync::Arc::new(strict).into())
        .accept()
        .await;
    assert_eq!(connection.next().await.1["kind"], "settings");
}

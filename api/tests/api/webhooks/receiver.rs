//! Servers that get what a node sends.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, Request, Response};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;

use crate::common::Api;

/// The address of receivers in the test's own network.
pub const HOST: &str = "10.77.0.9";

/// Long enough for a busy host.
pub async fn soon<T>(what: &str, work: impl Future<Output = T>) -> T {
    let done = tokio::time::timeout(Duration::from_secs(60), work).await;
    done.unwrap_or_else(|_| panic!("waited in vain for {what}"))
}

/// Waits until the state is as wanted.
pub async fn until(api: &Api, what: &str, is_so: impl Fn(&muster_storage::State) -> bool) {
    soon(what, async {
        while !api.cluster.read(&is_so) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
}

/// A node in a network of its own, because webhooks are not called on loopback.
pub async fn isolated() -> Api {
    // SAFETY: it takes no pointer, and changes only the network of this thread.
    let failed = unsafe { nix::libc::unshare(nix::libc::CLONE_NEWNET) };
    assert_eq!(failed, 0, "a network namespace needs root");
    for call in ["link set lo up", &format!("address add {HOST}/32 dev lo")] {
        assert!(
            std::process::Command::new("ip")
                .args(call.split(' '))
                .status()
                .unwrap()
                .success()
        );
    }
    Api::new().await
}

/// TLS with a certificate as `openssl req -x509` makes it, and that certificate.
pub fn self_signed(name: &str, last_year: i32) -> (TlsAcceptor, String) {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new([name.to_owned()]).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.not_after = rcgen::date_time_ymd(last_year, 12, 31);
    let certificate = params.self_signed(&key).unwrap();
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(muster_raft::crypto()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(
            vec![certificate.der().clone()],
            PrivateKeyDer::Pkcs8(key.serialize_der().into()),
        );
    (Arc::new(config.unwrap()).into(), certificate.pem())
}

/// A request that waits for its answer.
pub struct WebhookCall {
    pub path: String,
    pub headers: HeaderMap,
    pub body: String,
    status: oneshot::Sender<u16>,
}

impl WebhookCall {
    /// Returns the event.
    pub fn answer(self, status: u16) -> Value {
        let _ = self.status.send(status);
        serde_json::from_str(&self.body).unwrap()
    }
}

/// The receiver of a webhook. It listens on loopback too.
pub struct Receiver {
    pub url: String,
    calls: mpsc::UnboundedReceiver<WebhookCall>,
}

impl Receiver {
    pub async fn new(tls: Option<TlsAcceptor>) -> Self {
        let listener = TcpListener::bind("0.0.0.0:0").await.unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!(
            "{scheme}://{HOST}:{}/in",
            listener.local_addr().unwrap().port()
        );
        let (sender, calls) = mpsc::unbounded_channel();
        let service = hyper::service::service_fn(move |request| hand_over(sender.clone(), request));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let stream = match &tls {
                    Some(tls) => tls.accept(stream).await.map(Either::Left),
                    None => Ok(Either::Right(stream)),
                };
                if let Ok(stream) = stream.map(hyper_util::rt::TokioIo::new) {
                    tokio::spawn(
                        hyper::server::conn::http1::Builder::new()
                            .serve_connection(stream, service.clone()),
                    );
                }
            }
        });
        Self { url, calls }
    }

    pub async fn call(&mut self) -> WebhookCall {
        soon("a request", self.calls.recv()).await.unwrap()
    }

    /// Accepts the next event, which must be `TYPE KEY`. Returns its data.
    pub async fn expect(&mut self, expected: &str) -> Value {
        let event = self.call().await.answer(200);
        let found =
            [&event["type"], &event["data"]["key"]].map(|it| it.as_str().unwrap_or_default());
        assert_eq!(found.join(" ").trim(), expected, "{event}");
        event["data"].clone()
    }

    pub fn is_quiet(&self) -> bool {
        self.calls.is_empty()
    }
}

async fn hand_over(
    calls: mpsc::UnboundedSender<WebhookCall>,
    request: Request<Incoming>,
) -> axum::http::Result<Response<Body>> {
    let (head, body) = request.into_parts();
    let body = String::from_utf8(body.collect().await.unwrap().to_bytes().into()).unwrap();
    let (status, answer) = oneshot::channel();
    let _ = calls.send(WebhookCall {
        path: head.uri.to_string(),
        headers: head.headers,
        body,
        status,
    });
    let status = answer.await.unwrap_or(500);
    Response::builder()
        .status(status)
        .header("location", "/elsewhere")
        .header("retry-after", if status == 429 { "3" } else { "0" })
        .body("an inner page".into())
}

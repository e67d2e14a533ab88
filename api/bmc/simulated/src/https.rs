//! Serves simulated BMCs by HTTPS.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use muster_model::Sha256;
use rustls::ServerConfig;
use tokio::net::TcpListener;
use tokio::time::{Instant, sleep};
use tokio_rustls::TlsAcceptor;

use crate::Simulated;

pub type SharedSimulation = Arc<Mutex<Simulated>>;

/// A new certificate, and its digest.
#[allow(deprecated)] // Upstream prefers post-quantum algorithms, which need another C library.
pub fn acceptor() -> (TlsAcceptor, Sha256) {
    let made = rcgen::generate_simple_self_signed(["controller".to_owned()]).unwrap();
    let key = made.signing_key.serialize_der().try_into().unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let tls = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key)
        .unwrap();
    (
        TlsAcceptor::from(Arc::new(tls)),
        Sha256::of(made.cert.der()),
    )
}

/// `at` finds the BMC that has an address.
pub async fn serve(
    listener: TcpListener,
    acceptor: TlsAcceptor,
    at: impl Fn(SocketAddr) -> Option<SharedSimulation>,
) {
    while let Ok((stream, _)) = listener.accept().await {
        let Some(shared) = stream.local_addr().ok().and_then(&at) else {
            continue;
        };
        shared.lock().unwrap().contacted_at = Some(Instant::now());
        stream.set_nodelay(true).unwrap();
        let acceptor = acceptor.clone();
        tokio::spawn(async move {
            let Ok(stream) = acceptor.accept(stream).await else {
                return;
            };
            let service =
                hyper::service::service_fn(move |request| answer(Arc::clone(&shared), request));
            let builder = hyper::server::conn::http1::Builder::new();
            let _ = builder
                .serve_connection(TokioIo::new(stream), service)
                .await;
        });
    }
}

async fn answer(
    shared: SharedSimulation,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, hyper::Error> {
    let (head, body) = request.into_parts();
    let body = body.collect().await?.to_bytes();
    let (reply, delay, hangs) = {
        let mut bmc = shared.lock().unwrap();
        let before = bmc.done.len();
        let reply = bmc.answer(&head, &body);
        let did = bmc.done.get(before).cloned();
        let hangs = bmc.hangs_at.take_if(|step| did.as_deref() == Some(*step));
        (reply, bmc.delay, hangs.is_some())
    };
    if hangs {
        return std::future::pending().await;
    }
    sleep(delay + reply.delay).await;
    let version = shared.lock().unwrap().http_version;
    let mut response = Response::builder().status(reply.status).version(version);
    for (name, value) in reply.headers {
        response = response.header(name, value);
    }
    let text = if reply.body.is_null() {
        String::new()
    } else {
        reply.body.to_string()
    };
    Ok(response.body(Full::new(Bytes::from(text))).unwrap())
}

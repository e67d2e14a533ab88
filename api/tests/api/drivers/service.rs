//! A node that carries out power actions, and the mock service of its driver, in a network of their own.

use std::convert::Infallible;
use std::sync::Arc;

use axum::http::{Request, Response};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::common::Api;
use crate::common::rack::mac;
use crate::webhooks::receiver::{HOST, isolated, self_signed, until};

pub const PORT: u16 = 8006;

pub trait Mock: Default + Send + 'static {
    /// The status and the body.
    fn answer(&mut self, request: &Request<String>) -> (u16, String);
}

/// The machine `m1` has this id in the driver, which is named `it`.
pub async fn site<M: Mock>(mut driver: Value, id: &str) -> (Api, Arc<Mutex<M>>) {
    let api = isolated().await;
    let mock = Arc::<Mutex<M>>::default();
    driver["ca"] = serve(Arc::clone(&mock)).await.into();
    api.put("/api/v1/drivers/it", &driver).await.expect(201);
    let machine = json!({"macs": [mac(1)], "bmc": {"driver": "it", "address": id}});
    api.put("/api/v1/machines/m1", &machine).await.expect(201);
    tokio::spawn(muster_bmc_service::power::run(
        api.cluster.clone(),
        Arc::default(),
    ));
    (api, mock)
}

/// Returns its certificate. It listens on loopback too.
async fn serve(mock: Arc<Mutex<impl Mock>>) -> String {
    let (tls, certificate) = self_signed(HOST, 2099);
    let listener = TcpListener::bind(("0.0.0.0", PORT)).await.unwrap();
    let service = hyper::service::service_fn(move |request| respond(Arc::clone(&mock), request));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            stream.set_nodelay(true).unwrap();
            if let Ok(stream) = tls.accept(stream).await {
                tokio::spawn(
                    http1::Builder::new().serve_connection(TokioIo::new(stream), service.clone()),
                );
            }
        }
    });
    certificate
}

async fn respond(
    mock: Arc<Mutex<impl Mock>>,
    request: Request<Incoming>,
) -> Result<Response<String>, Infallible> {
    let (head, body) = request.into_parts();
    let body = String::from_utf8(body.collect().await.unwrap().to_bytes().to_vec()).unwrap();
    let (status, body) = mock.lock().answer(&Request::from_parts(head, body));
    Ok(Response::builder()
        .status(status)
        .header("location", "/moved")
        .body(body)
        .unwrap())
}

/// Requests a power action for `m1`, and checks how it ends.
pub async fn power(api: &Api, action: &str, phase: &str, words: &str) {
    let path = "/api/v1/machines/m1/power";
    api.post(path, &json!({"action": action})).await.expect(201);
    until(api, "the end of the action", |state| {
        state.open_power_orders().next().is_none()
    })
    .await;
    let order = &api.get(path).await.json()["order"];
    assert!(
        order["phase"] == phase && order["why"].as_str().unwrap().contains(words),
        "{order}"
    );
}

/// Why the state of `m1` cannot be read.
pub async fn problem(api: &Api) -> String {
    api.get("/api/v1/machines/m1/power?fresh=true").await.json()["problem"].to_string()
}

//! A node of one behind the API's router, without sockets.
#![allow(dead_code)]

pub mod rack;
pub mod stream;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use muster_api::App;
use muster_api::auth::Peer;
use muster_raft::Cluster;
use muster_storage::command::DhcpClient;
use muster_storage::{Actor, Command, Proposal, RequestId};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;
use uuid::Uuid;

pub struct Api {
    pub app: muster_api::SharedApp,
    pub router: Router,
    pub cluster: Cluster,
    pub stop: CancellationToken,
}

pub struct RouterAnswer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub text: String,
    pub bytes: Vec<u8>,
}

/// A client on the link of 10.77.0.1.
pub fn client(mac: &str) -> DhcpClient {
    DhcpClient {
        mac: Some(mac.parse().unwrap()),
        client_id: None,
        boots: false,
        link: vec![[10, 77, 0, 1].into()],
        requested: None,
        lease_secs: None,
        hostname: None,
        relay: None,
        traits: Default::default(),
    }
}

/// The fields of a certificate for `muster.example.org`.
pub fn certificate() -> Value {
    let made = rcgen::generate_simple_self_signed(["muster.example.org".to_owned()]).unwrap();
    json!({"chain": made.cert.pem(), "private_key": made.signing_key.serialize_pem()})
}

impl RouterAnswer {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("no JSON: {}", self.text))
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers
            .get(name)
            .map_or("", |value| value.to_str().unwrap())
    }

    /// Panics with the answer unless it has this status.
    pub fn expect(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", self.text);
        self
    }

    /// The code and the detail of a problem.
    pub fn problem(self, status: u16) -> (String, String) {
        let answer = self.expect(status);
        assert_eq!(answer.header("content-type"), "application/problem+json");
        let body = answer.json();
        assert_eq!(body["status"], status);
        (
            body["code"].as_str().unwrap().to_owned(),
            body["detail"].as_str().unwrap().to_owned(),
        )
    }
}

impl Api {
    pub async fn new() -> Self {
        Self::on(Cluster::solo().await)
    }

    pub fn on(cluster: Cluster) -> Self {
        let stop = CancellationToken::new();
        let app = App::new(cluster.clone(), || "# metrics\n".to_owned(), stop.clone());
        let router = muster_api::rest::router(app.clone());
        Self {
            app,
            router,
            cluster,
            stop,
        }
    }

    /// Also does what a node does in the background.
    pub fn working(self) -> Self {
        tokio::spawn(self.app.clone().work());
        self
    }

    /// Creates a service account with a role of the same name, and returns the header with its token.
    pub async fn service_account(&self, name: &str, rules: Value) -> String {
        let role = json!({"kind": "role", "name": name, "rules": rules});
        self.apply(&json!([role, {"kind": "user", "name": name, "roles": [name]}]))
            .await
            .expect(200);
        self.token(name).await
    }

    /// The header with a new token of a user.
    pub async fn token(&self, user: &str) -> String {
        let made = self
            .post(
                &format!("/api/v1/users/{user}/tokens"),
                &json!({"ttl_secs": 3600}),
            )
            .await;
        format!(
            "authorization: Bearer {}",
            made.expect(201).json()["token"].as_str().unwrap()
        )
    }

    /// Sends `METHOD /path`, below the root of the API, with the header of a user. Null is no body.
    pub async fn by(&self, header: &str, request: &str, body: Value) -> RouterAnswer {
        let (method, path) = request.split_once(' ').unwrap();
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        self.call(
            method,
            &format!("/api/v1{path}"),
            &[header, "accept: application/json"],
            body,
        )
        .await
    }

    /// Writes what a node writes.
    pub async fn propose(&self, command: Command) {
        self.propose_as("node:n1", command).await;
    }

    pub async fn propose_as(&self, actor: &str, command: Command) {
        let proposal = Proposal::new(RequestId(Uuid::new_v4()), Actor(actor.to_owned()), command);
        let outcome = self.cluster.propose(proposal).await.unwrap();
        outcome.result.unwrap();
        self.cluster.applied(outcome.revision).await;
    }

    pub async fn send(&self, request: Request<Body>) -> RouterAnswer {
        let response = self.router.clone().oneshot(request).await.unwrap();
        let (parts, body) = response.into_parts();
        let bytes = body.collect().await.unwrap().to_bytes();
        RouterAnswer {
            status: parts.status,
            headers: parts.headers,
            text: String::from_utf8_lossy(&bytes).into_owned(),
            bytes: bytes.into(),
        }
    }

    /// As root on the socket; `headers` are `name: value`.
    pub async fn call(
        &self,
        method: &str,
        path: &str,
        headers: &[&str],
        body: impl Into<Body>,
    ) -> RouterAnswer {
        let mut request = Request::builder()
            .method(Method::from_bytes(method.as_bytes()).unwrap())
            .uri(path);
        for header in headers {
            let (name, value) = header.split_once(": ").unwrap();
            request = request.header(name, value);
        }
        let mut request = request.body(body.into()).unwrap();
        request.extensions_mut().insert(Peer::Local { uid: 0 });
        self.send(request).await
    }

    pub async fn get(&self, path: &str) -> RouterAnswer {
        self.call("GET", path, &[], Body::empty()).await
    }

    pub async fn post(&self, path: &str, body: &Value) -> RouterAnswer {
        self.call("POST", path, &[], body.to_string()).await
    }

    pub async fn put(&self, path: &str, body: &Value) -> RouterAnswer {
        self.call("PUT", path, &[], body.to_string()).await
    }

    pub async fn patch(&self, path: &str, body: &Value) -> RouterAnswer {
        self.call("PATCH", path, &[], body.to_string()).await
    }

    pub async fn delete(&self, path: &str) -> RouterAnswer {
        self.call("DELETE", path, &[], Body::empty()).await
    }

    pub async fn apply(&self, objects: &Value) -> RouterAnswer {
        self.post("/api/v1/apply", objects).await
    }
}

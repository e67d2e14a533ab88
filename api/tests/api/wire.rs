//! Server and client over real sockets.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::common::Api;
use axum::Router;
use muster_api::rest;
use muster_api::server::{self, Serving};
use muster_client::{ApiCall, ApiClient, ClientError, ClientTarget, Credentials, Payload, Upload};
use reqwest::Method;
use serde_json::json;
use sha2::Digest as _;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

const TIMEOUT: Duration = Duration::from_secs(10);

fn install_provider() {
    let _ = muster_raft::crypto().install_default();
}

fn socket_client(dir: &Path, timeout: Duration) -> ApiClient {
    let target = ClientTarget::Socket(dir.join("muster.sock"));
    ApiClient::new(target, None, timeout).unwrap()
}

fn machines() -> ApiCall {
    ApiCall::new(Method::GET, &["machines"])
}

#[tokio::test]
async fn root_uses_the_socket_and_others_use_https() {
    install_provider();
    let api = Api::new().await;
    let dir = tempfile::tempdir().unwrap();
    let serving = Serving::new(api.router.clone(), api.cluster.api_tls());
    let unix = server::listen_unix(&dir.path().join("muster.sock")).unwrap();
    let tcp = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = tcp.local_addr().unwrap().port();
    let tls = tokio::spawn(server::serve_tls(tcp, serving.clone(), api.stop.clone()));
    let local = tokio::spawn(server::serve_unix(unix, serving, api.stop.clone()));
    assert!(
        server::listen_unix(&dir.path().join("muster.sock")).is_err(),
        "it is in use"
    );

    let root = socket_client(dir.path(), TIMEOUT);
    let body = json!({"name": "eve", "password": "long-secret", "roles": ["admin"]});
    let create = ApiCall::new(Method::POST, &["users"]).payload(Payload::Json(body.to_string()));
    root.json(create.clone()).await.unwrap();
    match root.json(create).await {
        Err(ClientError::Problem {
            status: 409, code, ..
        }) => assert_eq!(code, "exists"),
        other => panic!("{other:?}"),
    }
    let token = ApiCall::new(Method::POST, &["users", "eve", "tokens"]);
    let token = root
        .json(token.payload(Payload::Json(json!({"ttl_secs": 60}).to_string())))
        .await
        .unwrap();
    let token = token["token"].as_str().unwrap().to_owned();

    let remote = |endpoints: &[String], credentials| {
        let target = ClientTarget::Https {
            endpoints: endpoints.to_vec(),
            ca_pem: Some(api.cluster.ca_pem().into()),
        };
        ApiClient::new(target, credentials, TIMEOUT).unwrap()
    };
    let here = format!("https://127.0.0.1:{port}");
    let dead = "https://127.0.0.1:1".to_owned();
    let password = Credentials::Password {
        username: "eve".into(),
        password: "long-secret".into(),
    };
    for credentials in [Credentials::Token(token), password.clone()] {
        let client = remote(&[dead.clone(), here.clone()], Some(credentials));
        assert_eq!(client.json(machines()).await.unwrap()["items"], json!([]));
    }
    match remote(std::slice::from_ref(&here), None)
        .json(machines())
        .await
    {
        Err(ClientError::Problem { status: 401, .. }) => {}
        other => panic!("{other:?}"),
    }

    // A key with a slash, a body from a file, and the event that it makes.
    let mut events = root.events(&[("kind", "artifact")], Some("0".into()));
    let file = dir.path().join("file");
    std::fs::write(&file, vec![1; 1 << 20]).unwrap();
    let upload = Upload {
        file: &file,
        path: "lab/vmlinuz",
        sha256: muster_storage::model::Sha256(sha2::Sha256::digest(vec![1; 1 << 20]).into()),
        size: 1 << 20,
    };
    let told = Arc::new(AtomicU64::new(0));
    let shown = Arc::clone(&told);
    // To whichever node takes it.
    let client = remote(&[dead, here], Some(password));
    let at = move |octets| shown.store(octets, Ordering::Relaxed);
    client.upload(&upload, at).await.unwrap();
    assert_eq!(told.load(Ordering::Relaxed), 1 << 20);
    let kept = ApiCall::new(Method::GET, &["artifacts", "lab/vmlinuz"]);
    assert_eq!(root.json(kept).await.unwrap()["size"], 1 << 20);
    let event = tokio::time::timeout(TIMEOUT, events.next())
        .await
        .unwrap()
        .unwrap();
    assert!(event.data.contains("lab/vmlinuz"), "{event:?}");

    api.stop.cancel();
    tls.await.unwrap();
    local.await.unwrap();
}

#[tokio::test]
async fn a_client_waits_for_a_node_that_comes() {
    install_provider();
    let api = Api::new().await;
    let dir = tempfile::tempdir().unwrap();
    let client = socket_client(dir.path(), TIMEOUT);
    let asked = tokio::spawn(async move { client.json(machines()).await });
    tokio::time::sleep(Duration::from_millis(100)).await;
    let serving = Serving::new(rest::waiting("not yet"), api.cluster.api_tls());
    let unix = server::listen_unix(&dir.path().join("muster.sock")).unwrap();
    tokio::spawn(server::serve_unix(unix, serving.clone(), api.stop.clone()));
    let impatient = socket_client(dir.path(), Duration::from_millis(500));
    match impatient.json(machines()).await {
        Err(ClientError::Problem {
            status: 503,
            code,
            detail,
            ..
        }) => {
            assert_eq!((code.as_str(), detail.as_str()), ("not_ready", "not yet"));
        }
        other => panic!("{other:?}"),
    }
    serving.set(api.router.clone(), api.cluster.api_tls());
    assert!(asked.await.unwrap().is_ok());
}

#[tokio::test]
async fn a_node_that_is_not_there_is_named() {
    install_provider();
    let dir = tempfile::tempdir().unwrap();
    let client = socket_client(dir.path(), Duration::from_millis(300));
    let error = client.json(machines()).await.unwrap_err();
    assert!(
        matches!(error, ClientError::Unreachable { .. }),
        "{error:?}"
    );
    assert!(error.to_string().contains("muster.sock"), "{error}");
}

#[tokio::test]
async fn who_says_nothing_is_left() {
    use tokio::io::AsyncReadExt as _;
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("muster.sock");
    let api = Api::new().await;
    let listener = server::listen_unix(&path).unwrap();
    let serving = Serving::new(api.router.clone(), api.cluster.api_tls());
    let stop = CancellationToken::new();
    let task = tokio::spawn(server::serve_unix(listener, serving, stop.clone()));
    let mut silent = tokio::net::UnixStream::connect(&path).await.unwrap();
    let mut octets = Vec::new();
    let closed = silent.read_to_end(&mut octets);
    let closed = tokio::time::timeout(Duration::from_secs(15), closed).await;
    closed.expect("the connection is closed").unwrap();
    stop.cancel();
    task.await.unwrap();
}

#[test]
fn one_address_does_not_take_all_connections() {
    let client_limit = server::ClientLimit::of(4, "test");
    let (a, b) = ([192, 0, 2, 1].into(), [192, 0, 2, 2].into());
    let mut open: Vec<_> = (0..4).map(|_| client_limit.take(a).unwrap()).collect();
    assert!(client_limit.take(a).is_none());
    assert!(client_limit.take(b).is_some());
    open.pop();
    assert!(client_limit.take(a).is_some());
}

#[tokio::test]
async fn what_is_no_node_is_not_taken_for_one() {
    install_provider();
    let api = Api::new().await;
    let page = || async { "<html>" };
    let other = Router::new().route("/api/v1/machines", axum::routing::get(page));
    let tcp = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let here = format!("https://{}", tcp.local_addr().unwrap());
    let serving = Serving::new(other, api.cluster.api_tls());
    tokio::spawn(server::serve_tls(tcp, serving, api.stop.clone()));
    let target = ClientTarget::Https {
        endpoints: vec![here],
        ca_pem: Some(api.cluster.ca_pem().into()),
    };
    let client = ApiClient::new(target, None, TIMEOUT).unwrap();
    for call in [machines(), ApiCall::new(Method::GET, &["subnets"])] {
        let error = client.json(call).await.unwrap_err().to_string();
        assert!(
            error.contains("the server there is not a Muster node"),
            "{error}"
        );
        assert!(error.contains("port of the API"), "{error}");
    }
    // Without its name a machine would be the list of all.
    for name in ["", "..", "."] {
        let call = ApiCall::new(Method::DELETE, &["machines", name]);
        let refused = client.send(call).await;
        assert!(matches!(refused, Err(ClientError::Setup(_))), "{refused:?}");
    }
}

/// Plays nodes behind one socket, of which the first `deaths` die of the request. Returns how many have got it.
async fn nodes_reached(call: ApiCall, deaths: u64) -> (u64, Result<(), ClientError>) {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    install_provider();
    let dir = tempfile::tempdir().unwrap();
    let listener = tokio::net::UnixListener::bind(dir.path().join("muster.sock")).unwrap();
    let reached = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&reached);
    let nodes = tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            if counted.fetch_add(1, Ordering::SeqCst) >= deaths {
                let answer = b"HTTP/1.1 204 No Content\r\n\r\n";
                stream.write_all(answer).await.unwrap();
            }
        }
    });
    let sent = socket_client(dir.path(), TIMEOUT).send(call).await;
    nodes.abort();
    (reached.load(Ordering::SeqCst), sent.map(drop))
}

#[tokio::test]
async fn a_request_is_not_carried_from_death_to_death() {
    let write = || ApiCall::new(Method::POST, &["machines"]);
    let import = || ApiCall::new(Method::POST, &["import", "machines"]);
    for call in [machines(), write()] {
        let (reached, sent) = nodes_reached(call, 1).await;
        assert!(reached == 2 && sent.is_ok(), "{reached}: {sent:?}");
    }
    for (call, expected, is_in_doubt) in [
        (machines(), 2, false),
        (write(), 2, true),
        (import(), 1, true),
        (import().dry_run(), 1, false),
    ] {
        let (reached, sent) = nodes_reached(call, 3).await;
        let said = sent.unwrap_err().to_string();
        assert_eq!(reached, expected, "{said}");
        assert!(said.contains("is not sent again"), "{said}");
        assert_eq!(said.contains("may or may not"), is_in_doubt, "{said}");
    }
}

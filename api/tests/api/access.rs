//! Who is let in, by what, and what everyone gets.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::common::{Api, RouterAnswer};
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::Request;
use base64::Engine as _;
use futures::future::join_all;
use muster_api::auth::Peer;
use serde_json::{Value, json};

fn request(path: &str, credentials: Option<&str>, peer: Peer) -> Request<Body> {
    let mut request = Request::builder().uri(path);
    if let Some(credentials) = credentials {
        request = request.header("authorization", credentials);
    }
    let mut request = request.body(Body::empty()).unwrap();
    request.extensions_mut().insert(peer);
    request
}

pub fn basic(user: &str, password: &str) -> String {
    let pair = format!("{user}:{password}");
    format!(
        "Basic {}",
        base64::engine::general_purpose::STANDARD.encode(pair)
    )
}

async fn status(api: &Api, credentials: Option<&str>) -> u16 {
    let path = "/api/v1/machines";
    api.send(request(path, credentials, Peer::Remote))
        .await
        .status
        .as_u16()
}

#[tokio::test]
async fn health_is_open_and_all_else_is_not() {
    let api = Api::new().await;
    for path in ["/healthz", "/readyz"] {
        api.send(request(path, None, Peer::Remote))
            .await
            .expect(200);
    }
    for path in [
        "/metrics",
        "/api/v1/machines",
        "/api/v1/cluster",
        "/nonsense",
    ] {
        let answer = api.send(request(path, None, Peer::Remote)).await;
        assert!(answer.header("www-authenticate").starts_with("Basic"));
        assert_eq!(answer.problem(401).0, "unauthorized");
        let stranger = Peer::Local { uid: 12345 };
        api.send(request(path, None, stranger)).await.problem(401);
    }
    api.get("/metrics").await.expect(200);
    let document = api
        .send(request("/openapi.json", None, Peer::Remote))
        .await
        .expect(200)
        .json();
    assert!(document["paths"]["/api/v1/machines/{key}"]["patch"].is_object());
}

#[tokio::test]
async fn passwords_and_tokens_let_in_until_they_are_revoked() {
    let api = Api::new().await;
    api.post(
        "/api/v1/users",
        &json!({"name": "eve", "roles": ["viewer"], "password": "number-one"}),
    )
    .await
    .expect(201);
    assert_eq!(status(&api, Some(&basic("eve", "number-one"))).await, 200);
    assert_eq!(status(&api, Some(&basic("eve", "number-one"))).await, 200);
    assert_eq!(status(&api, Some(&basic("eve", "number-two"))).await, 401);
    assert_eq!(
        status(&api, Some(&basic("nobody", "number-one"))).await,
        401
    );
    api.put(
        "/api/v1/users/eve/password",
        &json!({"password": "number-two"}),
    )
    .await
    .expect(204);
    assert_eq!(status(&api, Some(&basic("eve", "number-one"))).await, 401);
    assert_eq!(status(&api, Some(&basic("eve", "number-two"))).await, 200);

    let listed = api.get("/api/v1/users").await.expect(200);
    assert!(!listed.text.contains("argon2"), "{}", listed.text);
    let changed = api
        .patch("/api/v1/users/eve", &json!({"password": "number-three"}))
        .await
        .expect(200);
    assert!(!changed.text.contains("number-three"));
    assert_eq!(status(&api, Some(&basic("eve", "number-three"))).await, 200);
    // What was read can be written back: the password stays.
    let eve = api.get("/api/v1/users/eve").await.json();
    api.put("/api/v1/users/eve", &eve).await.expect(200);
    assert_eq!(status(&api, Some(&basic("eve", "number-three"))).await, 200);

    let made = api
        .post("/api/v1/users/eve/tokens", &json!({"ttl_secs": 60}))
        .await
        .expect(201)
        .json();
    let bearer = format!("Bearer {}", made["token"].as_str().unwrap());
    assert_eq!(status(&api, Some(&bearer)).await, 200);
    assert_eq!(status(&api, Some("Bearer mst_nonsense")).await, 401);
    api.delete("/api/v1/users/eve/tokens").await.expect(204);
    assert_eq!(status(&api, Some(&bearer)).await, 401);
    api.post("/api/v1/users/nobody/tokens", &json!({"ttl_secs": 60}))
        .await
        .problem(404);
    api.delete("/api/v1/users/admin").await.problem(409);
}

#[tokio::test]
async fn a_token_ends_with_its_user() {
    let api = Api::new().await;
    api.post(
        "/api/v1/users",
        &json!({"name": "eve", "roles": ["viewer"], "password": "number-one"}),
    )
    .await
    .expect(201);
    let made = api
        .post("/api/v1/users/eve/tokens", &json!({"ttl_secs": 60}))
        .await
        .expect(201)
        .json();
    let bearer = format!("Bearer {}", made["token"].as_str().unwrap());
    api.delete("/api/v1/users/eve").await.expect(204);
    assert_eq!(status(&api, Some(&bearer)).await, 401);
}

pub const PASSWORD: &str = "correct horse";

pub async fn person(api: &Api, name: &str, role: &str) {
    let user = json!({"name": name, "password": PASSWORD, "roles": [role]});
    api.post("/api/v1/users", &user).await.expect(201);
}

/// The entries of the audit record that a query chooses, with all that was gathered.
pub async fn recorded(api: &Api, query: &str) -> Vec<Value> {
    muster_api::audit::flush(&api.app).await;
    let page = api
        .get(&format!("/api/v1/audit?{query}"))
        .await
        .expect(200)
        .json();
    page["items"].as_array().unwrap().clone()
}

/// A request that seems to come from an address. Nothing is sent there.
async fn sign_on(api: &Api, from: &str, user: &str, password: &str) -> RouterAnswer {
    let mut request = request("/api/v1/whoami", Some(&basic(user, password)), Peer::Remote);
    request
        .extensions_mut()
        .insert(ConnectInfo(SocketAddr::new(from.parse().unwrap(), 1)));
    api.send(request).await
}

#[tokio::test]
async fn no_password_fits_a_service_account_or_a_disabled_user() {
    let api = Api::new().await;
    api.service_account("bot", json!([])).await;
    person(&api, "eve", "viewer").await;
    sign_on(&api, "127.0.0.2", "eve", PASSWORD)
        .await
        .expect(200);
    api.patch("/api/v1/users/eve", &json!({"disabled": true}))
        .await
        .expect(200);
    let unknown = sign_on(&api, "127.0.0.2", "nobody", "").await.problem(401);
    for (user, password) in [("bot", ""), ("bot", PASSWORD), ("eve", PASSWORD)] {
        assert_eq!(
            sign_on(&api, "127.0.0.2", user, password)
                .await
                .problem(401),
            unknown,
            "{user}"
        );
    }
}

#[tokio::test]
async fn a_new_password_has_a_least_length_by_every_way_in() {
    let api = Api::new().await;
    person(&api, "eve", "viewer").await;
    let short = json!({"password": "äöüäöüä"});
    let user = json!({"kind": "user", "name": "bob", "password": "short"});
    for answer in [
        api.put("/api/v1/users/eve/password", &short).await,
        api.patch("/api/v1/users/eve", &short).await,
        api.post("/api/v1/users", &user).await,
        api.put("/api/v1/users/bob", &user).await,
        api.apply(&json!([user])).await,
    ] {
        assert!(answer.problem(422).1.contains("at least 8 characters"));
    }
    api.apply(&json!([{"kind": "settings", "name": "cluster", "password_min_length": 20}]))
        .await
        .expect(200);
    api.patch("/api/v1/users/eve", &json!({"password": PASSWORD}))
        .await
        .expect(200);
    api.patch("/api/v1/users/eve", &json!({"password": "another horse"}))
        .await
        .problem(422);
}

#[tokio::test]
async fn a_write_does_not_tell_whether_a_password_was_guessed() {
    let api = Api::new().await;
    person(&api, "boss", "admin").await;
    let desk = api
        .service_account("desk", json!([{"verbs": ["admin"], "kinds": ["users"]}]))
        .await;
    for request in [
        "PATCH /users/boss",
        "PATCH /dry-run/users/boss",
        "PUT /users/boss/password",
    ] {
        let right = api.by(&desk, request, json!({"password": PASSWORD})).await;
        let wrong = api
            .by(&desk, request, json!({"password": "another horse"}))
            .await;
        assert_eq!(right.problem(403), wrong.problem(403), "{request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn guessing_is_slowed_and_locks_nobody_out() {
    let api = Api::new().await;
    for name in ["eve", "bob"] {
        person(&api, name, "viewer").await;
    }
    sign_on(&api, "fd00::1", "bob", PASSWORD).await.expect(200);
    // Neither other names nor other addresses of the same host help.
    let guess =
        async |n: u32| sign_on(&api, &format!("fd00::{n}"), &format!("u{n}"), "guess").await;
    for n in 0..8 {
        guess(n).await.problem(401);
    }
    let flood = join_all((0..30).map(|_| sign_on(&api, "fd00::1", "eve", "guess")));
    let others = async {
        sign_on(&api, "fd01::1", "eve", PASSWORD).await.expect(200);
        sign_on(&api, "fd00::1", "bob", PASSWORD).await.expect(200);
    };
    let (answers, ()) = tokio::join!(flood, others);
    let slowed = answers
        .iter()
        .filter(|it| it.status == 429 && !it.header("retry-after").is_empty());
    assert!(slowed.count() >= 25);

    // The right password still works there, but no sooner than a wrong one would fail.
    let began = Instant::now();
    guess(9).await.problem(401);
    sign_on(&api, "fd00::1", "eve", PASSWORD).await.expect(200);
    assert!(began.elapsed() >= Duration::from_secs(3));
}

#[tokio::test]
async fn sign_ons_and_refusals_are_recorded_without_secrets() {
    let api = Api::new().await;
    person(&api, "eve", "viewer").await;
    for from in ["127.0.0.2", "127.0.0.2", "127.0.0.3"] {
        sign_on(&api, from, "eve", PASSWORD).await.expect(200);
        sign_on(&api, "127.0.0.4", "eve", "a guess")
            .await
            .problem(401);
    }
    let committed = api.get("/api/v1/audit?actor=eve").await.expect(200).json();
    assert_eq!(
        committed["items"].as_array().unwrap().len(),
        2,
        "{committed}"
    );
    assert_eq!(
        recorded(&api, "actor=eve&outcome=refused").await[0]["count"],
        3
    );

    sign_on(&api, "127.0.0.2", PASSWORD, "eve")
        .await
        .problem(401);
    let eve = api.token("eve").await;
    let token = eve.rsplit(' ').next().unwrap();
    api.by(&eve, "DELETE /machines/m1", Value::Null)
        .await
        .problem(403);
    api.by(&eve, &format!("DELETE /tokens/{token}"), Value::Null)
        .await
        .problem(404);
    api.delete("/api/v1/dry-run/machines/m1").await.problem(404);
    assert_eq!(recorded(&api, "outcome=refused").await.len(), 3);
    assert_eq!(recorded(&api, "outcome=failed").await.len(), 1);
    let all = json!(recorded(&api, "").await).to_string();
    for secret in [PASSWORD, "a guess", token] {
        assert!(!all.contains(secret), "{secret} is in {all}");
    }
}

#[tokio::test]
async fn only_root_on_the_socket_names_the_person_behind_it() {
    let api = Api::new().await;
    let (carol, token) = ("muster-login: carol", api.token("admin").await);
    for (headers, login) in [
        (vec![], json!("root")),
        (vec![carol], json!("carol")),
        (vec![carol, &token], Value::Null),
    ] {
        assert_eq!(
            api.call("GET", "/api/v1/whoami", &headers, "")
                .await
                .expect(200)
                .json()["login"],
            login
        );
    }
    api.by(carol, "POST /profiles", json!({"name": "p"}))
        .await
        .expect(201);
    assert_eq!(recorded(&api, "actor=carol").await[0]["key"], "p");
}

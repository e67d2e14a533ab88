//! Tokens: what they may do, who sees them, and how they end.

use muster_storage::Command;
use muster_storage::model::{Identity, SignOnSession, Token};
use serde_json::{Value, json};

use crate::access::{PASSWORD, basic, person, recorded};
use crate::common::Api;
use crate::nodes::{Three, until};

/// A header without credentials, so that a request is from root.
const ROOT: &str = "user-agent: test";

/// Creates a token. Returns its header and its id.
async fn create(api: &Api, by: &str, user: &str, mut order: Value) -> (String, String) {
    order
        .as_object_mut()
        .unwrap()
        .entry("ttl_secs")
        .or_insert(json!(3600));
    let made = api
        .by(by, &format!("POST /users/{user}/tokens"), order)
        .await
        .expect(201)
        .json();
    let text = |name: &str| made[name].as_str().unwrap().to_owned();
    (
        format!("authorization: Bearer {}", text("token")),
        text("id"),
    )
}

async fn status(api: &Api, by: &str, request: &str) -> u16 {
    api.by(by, request, Value::Null).await.status.as_u16()
}

async fn read(api: &Api, by: &str, path: &str) -> Value {
    api.by(by, &format!("GET {path}"), Value::Null)
        .await
        .expect(200)
        .json()
}

/// The ids of all tokens, read in pages of one.
async fn ids(api: &Api, by: &str) -> Vec<String> {
    let (mut ids, mut after) = (Vec::new(), String::new());
    for _ in 0..10 {
        let page = read(api, by, &format!("/tokens?limit=1{after}")).await;
        assert!(!page.to_string().contains("mst_"));
        ids.extend(page["items"][0]["id"].as_str().map(str::to_owned));
        let Some(next) = page["next"].as_str() else {
            break;
        };
        after = format!("&after={next}");
    }
    ids
}

fn password_of(user: &str) -> String {
    format!("authorization: {}", basic(user, PASSWORD))
}

#[tokio::test]
async fn tokens_are_listed_and_revoked_one_by_one() {
    let api = Api::new().await;
    person(&api, "eve", "viewer").await;
    let (laptop, _) = create(&api, ROOT, "eve", json!({"name": "laptop"})).await;
    let (narrow, id) = create(
        &api,
        &laptop,
        "eve",
        json!({"name": "ci", "roles": ["monitoring"]}),
    )
    .await;
    let (_, foreign) = create(&api, ROOT, "admin", json!({})).await;
    assert_eq!(ids(&api, ROOT).await.len(), 3);
    assert_eq!(ids(&api, &laptop).await.len(), 2);
    assert_eq!(ids(&api, &narrow).await, [id.as_str()]);
    assert_eq!(
        read(&api, ROOT, "/tokens?user=admin").await["items"][0]["id"],
        foreign
    );
    for request in [
        "GET /tokens?user=admin",
        "DELETE /tokens/00",
        &format!("DELETE /tokens/{foreign}"),
    ] {
        assert_eq!(status(&api, &laptop, request).await, 404, "{request}");
    }

    assert_eq!(
        status(&api, &laptop, &format!("DELETE /dry-run/tokens/{id}")).await,
        200
    );
    api.call("GET", "/metrics", &[&narrow], "")
        .await
        .expect(200);
    assert_eq!(status(&api, &narrow, "GET /machines").await, 403);
    for _ in 0..2 {
        api.call(
            "DELETE",
            &format!("/api/v1/tokens/{id}"),
            &[&laptop, "idempotency-key: k"],
            "",
        )
        .await
        .expect(204);
    }
    api.call("GET", "/metrics", &[&narrow], "")
        .await
        .problem(401);
    assert_eq!(status(&api, &laptop, "GET /machines").await, 200);
    let entry = recorded(&api, "action=revoked&outcome=done").await[0].to_string();
    assert!(entry.contains(&id) && entry.contains("laptop"), "{entry}");
}

#[tokio::test]
async fn a_token_may_what_both_it_and_its_user_may_now() {
    let api = Api::new().await;
    let role = |kinds: Value| json!([{"kind": "role", "name": "few", "rules": [{"verbs": ["read"], "kinds": kinds}]}]);
    api.apply(&role(json!(["leases"]))).await.expect(200);
    person(&api, "eve", "viewer").await;
    let eve = password_of("eve");
    let (few, _) = create(&api, &eve, "eve", json!({"roles": ["few"]})).await;
    let (greedy, _) = create(&api, &eve, "eve", json!({"roles": ["admin"]})).await;
    let (empty, _) = create(&api, &eve, "eve", json!({"roles": []})).await;
    let reads = async |by: &str| {
        [
            status(&api, by, "GET /leases").await,
            status(&api, by, "GET /machines").await,
            status(&api, by, "GET /roles").await,
        ]
    };
    assert_eq!(reads(&few).await, [200, 403, 403]);
    assert_eq!(reads(&greedy).await, [200, 200, 403]);
    assert_eq!(reads(&empty).await, [403; 3]);
    assert_eq!(
        read(&api, &few, "/whoami").await["rules"],
        role(json!(["leases"]))[0]["rules"]
    );
    api.apply(&role(json!(["*"]))).await.expect(200);
    assert_eq!(reads(&few).await, [200, 200, 403]);
    api.patch("/api/v1/users/eve", &json!({"roles": []}))
        .await
        .expect(200);
    assert_eq!(reads(&few).await, [403; 3]);
}

#[tokio::test]
async fn no_token_leads_to_more_permissions_or_outlasts_its_revocation() {
    let api = Api::new().await;
    person(&api, "eve", "operator").await;
    let (narrow, _) = create(&api, ROOT, "eve", json!({"roles": ["viewer"]})).await;
    let bot = api.service_account("bot", json!([])).await;
    let desk = api
        .service_account("desk", json!([{"verbs": ["admin"], "kinds": ["users"]}]))
        .await;
    for (by, user) in [
        (&password_of("eve"), "admin"),
        (&narrow, "eve"),
        (&bot, "bot"),
        (&desk, "eve"),
    ] {
        api.by(
            by,
            &format!("POST /users/{user}/tokens"),
            json!({"ttl_secs": 60}),
        )
        .await
        .problem(403);
        api.by(
            by,
            &format!("PUT /users/{user}/password"),
            json!({"password": PASSWORD}),
        )
        .await
        .problem(403);
    }
    // The token of a service account does not end with who made it.
    let (made, _) = create(&api, &desk, "bot", json!({})).await;
    api.delete("/api/v1/users/desk").await.expect(204);
    assert_eq!(read(&api, &made, "/whoami").await["robot"], true);
    api.delete("/api/v1/users/bot").await.expect(204);
    api.service_account("bot", json!([])).await;
    assert_eq!(status(&api, &made, "GET /whoami").await, 401);
}

#[tokio::test]
async fn a_new_password_ends_all_other_sessions() {
    let api = Api::new().await;
    person(&api, "eve", "viewer").await;
    let (here, _) = create(&api, &password_of("eve"), "eve", json!({})).await;
    let (there, _) = create(&api, &password_of("eve"), "eve", json!({})).await;
    let (renewed, _) = create(&api, &there, "eve", json!({})).await;
    let (named, _) = create(&api, &there, "eve", json!({"name": "cron"})).await;
    api.by(
        &here,
        "PUT /users/eve/password",
        json!({"password": "another horse"}),
    )
    .await
    .expect(204);
    for (by, expected) in [(here, 200), (there, 401), (renewed, 401), (named, 200)] {
        assert_eq!(status(&api, &by, "GET /whoami").await, expected);
    }
}

#[tokio::test]
async fn the_tokens_of_a_person_end_with_the_session_at_the_provider() {
    let api = Api::new().await;
    let issuer = "https://127.0.0.1:9".to_owned();
    api.post(
        "/api/v1/providers",
        &json!({"name": "id", "issuer": issuer, "client_id": "muster"}),
    )
    .await
    .expect(201);
    let (secret, hash) = muster_types::random::new_token().unwrap();
    let token = Token {
        hash,
        user: "sso:eve".to_owned(),
        expires_at: api.cluster.now().plus_secs(600),
        session: Some(SignOnSession::Provider {
            id: Some("s1".to_owned()),
        }),
        ..Token::default()
    };
    let identity = Identity {
        changed_secs: None,
        issuer: issuer.clone(),
        subject: "1".to_owned(),
        groups: Vec::new(),
    };
    api.propose(Command::SignOn { identity, token }).await;
    let session = format!("authorization: Bearer {secret}");
    let (named, _) = create(&api, &session, "sso:eve", json!({"name": "cron"})).await;
    let end = async |by: &str| {
        read(&api, by, "/whoami").await["token"]["expires_at"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    assert_eq!(end(&named).await, end(&session).await);
    api.propose(Command::EndSessions {
        issued_secs: 0,
        issuer,
        subject: None,
        session: Some("s1".to_owned()),
    })
    .await;
    assert_eq!(status(&api, &named, "GET /whoami").await, 401);
}

#[tokio::test]
async fn the_token_of_an_upload_is_hidden_and_ends_with_its_parent() {
    let api = Api::new().await;
    let bot = api
        .service_account(
            "bot",
            json!([{"verbs": ["write"], "kinds": ["artifacts"], "names": ["own/*"]}]),
        )
        .await;
    let files = |path: &str| json!({"files": [{"path": path, "size": 1}]});
    api.by(&bot, "POST /uploads/announce", files("other/a"))
        .await
        .problem(403);
    api.by(&bot, "POST /uploads/announce", files("own/a"))
        .await
        .expect(204);
    let [id] = &ids(&api, ROOT).await[..] else {
        panic!("not exactly one token is listed")
    };
    api.delete(&format!("/api/v1/tokens/{id}"))
        .await
        .expect(204);
    assert_eq!(status(&api, &bot, "GET /artifacts/own/a").await, 401);
}

#[tokio::test]
async fn the_first_use_is_stored_and_later_ones_wait() {
    let api = Api::new().await.working();
    let other = Api::on(api.cluster.clone());
    let last_use = async |api: &Api| {
        read(api, ROOT, "/tokens?user=admin").await["items"][0]["last_used_at"].clone()
    };
    let is_stored = || {
        api.cluster
            .read(|state| state.tokens().all(|it| it.last_used_at.is_some()))
    };
    let token = api.token("admin").await;
    assert!(last_use(&api).await.is_null());
    read(&api, &token, "/machines").await;
    let first = last_use(&api).await;
    until("the use is stored", is_stored).await;
    assert_eq!(last_use(&other).await, first);

    let now = api.cluster.now();
    until("time passes", || api.cluster.now() > now).await;
    read(&api, &token, "/machines").await;
    read(
        &api,
        &api.service_account("bot", json!([])).await,
        "/whoami",
    )
    .await;
    until("the first use of another token is stored", is_stored).await;
    assert_ne!(last_use(&api).await, first);
    assert_eq!(last_use(&other).await, first);
}

#[tokio::test]
async fn can_answers_as_the_request_would_be_answered() {
    let api = Api::new().await;
    let machine = |n: u8| {
        json!({"kind": "machine", "name": format!("m{n}"), "macs": [format!("52:54:00:00:00:0{n}")],
        "labels": {"rack": format!("r{n}")}, "profiles": ["shared"]})
    };
    api.apply(&json!([{"kind": "profile", "name": "shared"}, machine(1), machine(2)]))
        .await
        .expect(200);
    let rules = json!([
        {"verbs": ["install", "write"], "kinds": ["machines"], "selector": {"rack": "r1"}},
        {"verbs": ["write"], "kinds": ["profiles"]},
    ]);
    let bot = api.service_account("bot", rules).await;
    for (query, allowed, reason) in [
        ("verb=install&kind=machines&key=m1", true, "by role `bot`"),
        (
            "verb=install&kind=machine&key=52:54:00:00:00:01",
            true,
            "machines/m1",
        ),
        (
            "verb=install&kind=machines&key=m2",
            false,
            "only on some machines",
        ),
        ("verb=install&kind=machines&key=m3", false, "does not exist"),
        ("verb=install&kind=machines", false, "all machines"),
        (
            "verb=write&kind=machines&key=m1&field=labels.rack",
            false,
            "determines",
        ),
        (
            "verb=write&kind=profiles&key=shared",
            false,
            "every machine that uses it",
        ),
        ("verb=read&kind=audit", false, "audit"),
    ] {
        let answer = read(&api, ROOT, &format!("/users/bot/can?{query}")).await;
        assert!(
            answer["allowed"] == allowed && answer["reason"].as_str().unwrap().contains(reason),
            "{query}: {answer}"
        );
    }
    let about = async |key: &str| {
        read(
            &api,
            &bot,
            &format!("/users/bot/can?verb=read&kind=machines&key={key}"),
        )
        .await
        .to_string()
        .replace(key, "")
    };
    assert_eq!(about("m2").await, about("m3").await);
    assert_eq!(
        status(&api, &bot, "GET /users/admin/can?verb=read&kind=leases").await,
        403
    );
    assert_eq!(
        status(&api, &bot, "GET /users/bot/can?verb=raed&kind=leases").await,
        400
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_one_node_gives_or_takes_holds_on_the_next_at_once() {
    let three = Three::start().await;
    let apis = Vec::from_iter(three.nodes.iter().cloned().map(Api::on));
    person(&apis[0], "eve", "monitoring").await;
    for round in 0..9 {
        let (here, there) = (&apis[round % 3], &apis[(round + 1) % 3]);
        let (eve, id) = create(here, ROOT, "eve", json!({})).await;
        there.call("GET", "/metrics", &[&eve], "").await.expect(200);
        for (role, expected) in [("viewer", 200), ("monitoring", 403)] {
            here.patch("/api/v1/users/eve", &json!({"roles": [role]}))
                .await
                .expect(200);
            assert_eq!(status(there, &eve, "GET /leases").await, expected);
        }
        here.delete(&format!("/api/v1/tokens/{id}"))
            .await
            .expect(204);
        assert_eq!(status(there, &eve, "GET /leases").await, 401);
    }
    three.stop().await;
}

#[tokio::test]
async fn what_a_named_token_makes_ends_with_it() {
    let api = Api::new().await;
    person(&api, "eve", "viewer").await;
    let (laptop, id) = create(&api, ROOT, "eve", json!({"name": "laptop"})).await;
    let (made, _) = create(&api, &laptop, "eve", json!({})).await;
    let end = async |token| read(&api, token, "/whoami").await["token"]["expires_at"].take();
    assert_eq!(end(&made).await, end(&laptop).await);
    api.by(&made, "POST /users/eve/tokens", json!({"ttl_secs": 1}))
        .await
        .expect(403);
    assert_eq!(
        status(&api, ROOT, &format!("DELETE /tokens/{id}")).await,
        204
    );
    assert_eq!(status(&api, &made, "GET /whoami").await, 401);
}

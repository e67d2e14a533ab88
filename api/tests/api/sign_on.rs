//! Which tokens of a provider begin and end sessions, and whose.

mod issuer;

use axum::http::Request;
use serde_json::{Value, json};

use crate::common::{Api, RouterAnswer};
use crate::nodes::{Three, until};
use issuer::{Issuer, encoded, merged, new_key, now};

const PROVIDER: &str = "/api/v1/providers/company";

async fn site() -> (Api, Issuer) {
    let api = Api::new().await;
    let issuer = Issuer::of(&api, "company").await;
    (api, issuer)
}

async fn sign_on(api: &Api, token: &str) -> RouterAnswer {
    let body = json!({"id_token": token}).to_string();
    api.send(Request::post("/sign-on").body(body.into()).unwrap())
        .await
}

async fn session(api: &Api, issuer: &Issuer, changes: Value) -> Value {
    sign_on(api, &issuer.token(changes))
        .await
        .expect(201)
        .json()
}

async fn refuses(api: &Api, token: &str, status: u16, hint: &str) {
    let answer = sign_on(api, token).await;
    assert!(
        answer.status == status && answer.text.contains(hint),
        "no {status} with {hint:?}: {}",
        answer.text
    );
}

async fn logout(api: &Api, token: &str) -> RouterAnswer {
    let request = Request::post("/sign-on/logout")
        .header("content-type", "application/x-www-form-urlencoded");
    api.send(
        request
            .body(format!("logout_token={token}&more=ignored").into())
            .unwrap(),
    )
    .await
}

async fn status(api: &Api, session: &Value, request: &str) -> u16 {
    let header = format!(
        "authorization: Bearer {}",
        session["token"].as_str().unwrap()
    );
    api.by(&header, request, Value::Null).await.status.as_u16()
}

async fn reads(api: &Api, session: &Value) -> u16 {
    status(api, session, "GET /machines").await
}

#[tokio::test]
async fn groups_give_roles_for_twelve_hours_and_the_record_says_so() {
    let (api, issuer) = site().await;
    let offers = api
        .send(Request::get("/sign-on").body(().into()).unwrap())
        .await
        .expect(200)
        .json();
    assert_eq!(
        offers["items"],
        json!([{"name": "company", "issuer": issuer.url, "client_id": "muster", "groups_claim": "groups"}])
    );
    let alice = session(&api, &issuer, json!({})).await;
    assert_eq!(
        json!([alice["user"], alice["roles"]]),
        json!(["sso:alice", ["operator"]])
    );
    let end: jiff::Timestamp = alice["expires_at"].as_str().unwrap().parse().unwrap();
    assert_eq!((end.as_second().unsigned_abs() - now() + 1800) / 3600, 12);
    assert_eq!(reads(&api, &alice).await, 200);
    assert_eq!(status(&api, &alice, "DELETE /providers/company").await, 403);

    api.patch(PROVIDER, &json!({"groups": {"ops": null}}))
        .await
        .expect(200);
    assert_eq!(reads(&api, &alice).await, 403);
    refuses(&api, &issuer.token(json!({})), 403, "no role").await;
    muster_api::audit::flush(&api.app).await;
    for (action, outcome) in [("signed_on", "done"), ("sign_on", "refused")] {
        let record = api
            .get(&format!(
                "/api/v1/audit?actor=sso:alice&kind=user&action={action}&outcome={outcome}"
            ))
            .await
            .expect(200);
        assert_eq!(
            record.json()["items"].as_array().unwrap().len(),
            1,
            "{}",
            record.text
        );
        assert_eq!(record.json()["items"][0]["kind"], "user");
    }
    api.delete(PROVIDER).await;
    assert_eq!(reads(&api, &alice).await, 401);
}

#[tokio::test]
async fn only_a_fresh_id_token_for_this_client_counts() {
    let (api, issuer) = site().await;
    for (changes, hint) in [
        (json!({"aud": "wiki"}), "client `muster`"),
        (json!({"aud": null}), "client `muster`"),
        (json!({"aud": ["muster", "wiki"]}), "client `muster`"),
        (json!({"azp": "wiki"}), "client `muster`"),
        (json!({"iss": format!("{}/", issuer.url)}), "no provider"),
        (json!({"exp": now() - 100}), "expired"),
        (json!({"iat": now() - 700}), "older than"),
        (json!({"iat": now() + 900}), "clocks"),
        (json!({"nbf": now() + 900}), "clocks"),
        (json!({"iat": null}), "no `iat`"),
        (json!({"exp": null}), "not an ID token"),
        (json!({"sub": ""}), "not an ID token"),
        (json!({"typ": "Bearer"}), "not an ID token"),
        (json!({"sub": "x".repeat(256)}), "255 bytes"),
    ] {
        refuses(&api, &issuer.token(changes), 401, hint).await;
    }
    refuses(&api, &issuer.logout(json!({})), 401, "not an ID token").await;
    refuses(&api, &"x".repeat(200_000), 413, "fewer groups").await;
    api.get("/api/v1/users/sso:alice").await.expect(404);
    for changes in [
        json!({"aud": ["wiki", "muster"], "azp": "muster"}),
        json!({"iat": now() + 30}),
        json!({"iat": now() - 310}),
    ] {
        session(&api, &issuer, changes).await;
    }
}

#[tokio::test]
async fn a_token_chooses_neither_its_algorithm_nor_its_key() {
    let (api, issuer) = site().await;
    for (header, hint) in [
        (json!({"alg": "none"}), "not a signed"),
        (json!({"alg": "HS256"}), "`algorithms`"),
        (json!({"alg": "RS256"}), "no key"),
        (json!({"typ": "at+JWT"}), "not an ID token"),
        (json!({"crit": ["wish"], "wish": 1}), "refused"),
    ] {
        refuses(&api, &issuer.token_with(header, json!({})), 401, hint).await;
    }
    let other = Issuer::of(&api, "other").await;
    session(&api, &other, json!({})).await;
    for header in [
        json!({}),
        json!({"kid": issuer.public_key()["kid"]}),
        json!({"kid": null, "jwk": other.public_key()}),
    ] {
        refuses(
            &api,
            &other.token_with(header, json!({"iss": issuer.url})),
            401,
            "no key",
        )
        .await;
    }
    let token = issuer.token(json!({}));
    let (signed, _) = token.rsplit_once('.').unwrap();
    for wrong in [
        format!("{signed}."),
        format!("{signed}.{}", encoded([0; 64])),
        signed.to_owned(),
        String::new(),
    ] {
        refuses(&api, &wrong, 401, "refused").await;
    }
    sign_on(&api, &issuer.token_with(json!({"kid": null}), json!({})))
        .await
        .expect(201);
    api.patch(PROVIDER, &json!({"algorithms": ["RS256"]}))
        .await
        .expect(200);
    refuses(&api, &token, 401, "`algorithms`").await;
}

#[tokio::test]
async fn a_name_gives_nobody_the_permissions_of_another() {
    let (api, issuer) = site().await;
    session(&api, &issuer, json!({})).await;
    api.patch("/api/v1/users/sso:alice", &json!({"roles": ["admin"]}))
        .await
        .expect(200);
    let other = Issuer::of(&api, "other").await;
    for (issuer, subject, called, name) in [
        (&other, "1", "alice", "sso:alice-"),
        (&issuer, "2", "Alice", "sso:alice-"),
        (&issuer, "3", "admin", "sso:admin"),
        (&issuer, "4", "node:n1", "sso:node-n1"),
        (&issuer, "5", "a/b\n\u{1b}c*", "sso:a-b-c"),
        (&issuer, "6", "愛麗絲", "sso:6"),
    ] {
        let second = session(
            &api,
            issuer,
            json!({"sub": subject, "preferred_username": called}),
        )
        .await;
        assert!(
            second["user"].as_str().unwrap().starts_with(name),
            "{second}"
        );
        assert_eq!(
            status(&api, &second, "DELETE /providers/company").await,
            403,
            "{second}"
        );
    }
    let renamed = session(&api, &issuer, json!({"preferred_username": "alicia"})).await;
    assert_eq!(
        json!([renamed["user"], renamed["roles"]]),
        json!(["sso:alice", ["admin", "operator"]])
    );
    api.patch("/api/v1/users/sso:alice", &json!({"disabled": true}))
        .await
        .expect(200);
    assert_eq!(reads(&api, &renamed).await, 401);
    refuses(&api, &issuer.token(json!({})), 403, "disabled").await;
}

#[tokio::test]
async fn missing_and_incomplete_groups_are_named_and_give_nothing() {
    let (api, issuer) = site().await;
    let many = |count| {
        (1..count)
            .map(|i: u32| format!("g{i}"))
            .chain(["ops".to_owned()])
            .collect::<Vec<_>>()
    };
    for (changes, hint) in [
        (json!({"groups": null}), "no claim `groups`"),
        (json!({"groups": []}), "names no group"),
        (json!({"groups": ["admin", "Ops", "ops ", "/ops"]}), "/ops"),
        (json!({"groups": many(100)}), "Okta"),
        (json!({"groups": null, "hasgroups": true}), "Entra ID"),
        (json!({"_claim_names": {"groups": "src1"}}), "Entra ID"),
    ] {
        let bob = merged(
            changes.clone(),
            json!({"sub": "2", "preferred_username": "bob"}),
        );
        refuses(&api, &issuer.token(bob), 403, hint).await;
        api.get("/api/v1/users/sso:bob").await.expect(404);
        let before = session(&api, &issuer, json!({"groups": many(300)})).await;
        refuses(&api, &issuer.token(changes), 403, hint).await;
        assert_eq!(reads(&api, &before).await, 401, "{hint}");
        assert!(
            !api.get("/api/v1/users/sso:alice")
                .await
                .expect(200)
                .text
                .contains("\"ops\""),
            "{hint}"
        );
    }
    api.patch("/api/v1/users/sso:alice", &json!({"roles": ["viewer"]}))
        .await
        .expect(200);
    let own = session(&api, &issuer, json!({"groups": many(100)})).await;
    assert_eq!(own["roles"], json!(["viewer"]));
    assert!(own["warnings"].to_string().contains("Okta"), "{own}");
}

#[tokio::test]
async fn groups_can_come_from_another_claim() {
    let (api, issuer) = site().await;
    for (claim, changes) in [
        (
            "realm_access.roles",
            json!({"realm_access": {"roles": ["staff"]}}),
        ),
        (
            "urn:a.b:roles",
            json!({"urn:a.b:roles": {"staff": {}, "ops": false}}),
        ),
        ("roles", json!({"roles": ["staff"], "hasgroups": true})),
        ("email", json!({"email": "staff", "email_verified": true})),
    ] {
        api.patch(PROVIDER, &json!({"groups_claim": claim}))
            .await
            .expect(200);
        assert_eq!(
            session(&api, &issuer, changes).await["roles"],
            json!(["viewer"]),
            "{claim}"
        );
    }
    refuses(
        &api,
        &issuer.token(json!({"email": "staff"})),
        403,
        "not verified",
    )
    .await;
}

#[tokio::test]
async fn a_logout_ends_the_sessions_that_it_names_once() {
    let (api, issuer) = site().await;
    let other = Issuer::of(&api, "other").await;
    let desk = session(&api, &issuer, json!({"sid": "desk"})).await;
    let laptop = session(&api, &issuer, json!({"sid": "laptop"})).await;
    let bob = session(&api, &issuer, json!({"sub": "2"})).await;
    let stranger = session(&api, &other, json!({"sid": "desk"})).await;
    let all = async || {
        [
            reads(&api, &desk).await,
            reads(&api, &laptop).await,
            reads(&api, &bob).await,
            reads(&api, &stranger).await,
        ]
    };
    for wrong in [
        issuer.token(json!({})),
        issuer.logout(json!({"nonce": "n"})),
        issuer.logout(json!({"sub": null})),
        issuer.logout(json!({"aud": "wiki"})),
        other.logout(json!({"iss": issuer.url})),
    ] {
        logout(&api, &wrong).await.problem(400);
    }
    assert_eq!(all().await, [200; 4]);
    logout(&api, &issuer.logout(json!({"sub": null, "sid": "desk"})))
        .await
        .expect(200);
    assert_eq!(all().await, [401, 200, 200, 200]);
    let everywhere = issuer.logout(json!({"exp": null}));
    logout(&api, &everywhere).await.expect(200);
    assert_eq!(all().await, [401, 401, 200, 200]);
    let again = session(&api, &issuer, json!({})).await;
    logout(&api, &everywhere).await.expect(200);
    assert_eq!(reads(&api, &again).await, 200);
}

#[tokio::test]
async fn unknown_keys_cause_one_fetch_a_minute() {
    let (api, mut issuer) = site().await;
    let before = session(&api, &issuer, json!({})).await;
    let old = issuer.token(json!({}));
    issuer.key = new_key();
    issuer.publish();
    futures::future::join_all((0..5).map(|_| session(&api, &issuer, json!({})))).await;
    for _ in 0..5 {
        refuses(&api, &old, 401, "no key").await;
    }
    assert_eq!(issuer.published.lock().fetches, 2);
    assert_eq!(reads(&api, &before).await, 200);
}

#[tokio::test]
async fn a_bad_answer_of_the_provider_leaves_the_old_keys() {
    for (metadata, keys, hint) in [
        (
            json!({"issuer": "another"}),
            json!({}),
            "its issuer is `another`",
        ),
        (
            json!({"jwks_uri": "data:,keys"}),
            json!({}),
            "does not use https",
        ),
        (
            json!({}),
            json!({"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}),
            "0 usable",
        ),
        (json!({}), json!({"more": "x".repeat(300_000)}), "more than"),
    ] {
        let (api, issuer) = site().await;
        session(&api, &issuer, json!({})).await;
        json_patch::merge(&mut issuer.published.lock().metadata, &metadata);
        json_patch::merge(&mut issuer.published.lock().keys, &keys);
        refuses(
            &api,
            &issuer.token_with(json!({"kid": "new"}), json!({})),
            503,
            hint,
        )
        .await;
        session(&api, &issuer, json!({})).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_share_the_keys_and_take_a_token_once() {
    let three = Three::start().await;
    let [first, second, third] = [0, 1, 2].map(|i| Api::on(three.nodes[i].clone()));
    let first = first.working();
    let issuer = Issuer::of(&first, "company").await;
    until("the keys are fetched", || {
        first
            .cluster
            .read(|state| state.provider_keys(&issuer.url).is_some())
    })
    .await;
    issuer.published.lock().metadata = Value::Null;

    let token = issuer.token(json!({}));
    let twin = issuer.sign(token.rsplit_once('.').unwrap().0);
    let mut answers: [RouterAnswer; 2] =
        tokio::join!(sign_on(&second, &token), sign_on(&third, &twin)).into();
    answers.sort_by_key(|it| it.status);
    let [won, lost] = answers;
    assert!(lost.problem(401).1.contains("used already"));
    assert_eq!(reads(&first, &won.expect(201).json()).await, 200);
    refuses(&first, &token, 401, "used already").await;
    first.stop.cancel();
    three.stop().await;
}

#[test]
fn a_provider_that_cannot_work_safely_is_refused() {
    for (field, value) in [
        ("issuer", json!("http://id.example.org")),
        ("issuer", json!("http://localhost.example.org")),
        ("issuer", json!("id.example.org")),
        (
            "issuer",
            json!("https://id.example.org/.well-known/openid-configuration"),
        ),
        ("issuer", json!("https://me:secret@id.example.org")),
        ("algorithms", json!(["HS256"])),
        ("algorithms", json!(["none"])),
        ("ca", json!("ca.pem")),
        ("scopes", json!(["profile,groups"])),
        ("redirect_url", json!("http://0.0.0.0:8250/callback")),
    ] {
        let provider = merged(
            json!({"name": "p", "issuer": "https://id.example.org", "client_id": "c"}),
            json!({field: value}),
        );
        let object =
            muster_storage::model::Object::Provider(serde_json::from_value(provider).unwrap());
        assert_eq!(
            muster_api::oidc::check(&object).unwrap_err().field(),
            Some(field),
            "{value}"
        );
    }
}

#[tokio::test]
async fn every_way_to_write_a_provider_checks_it() {
    let (api, issuer) = site().await;
    let wrong = json!({"name": "company", "issuer": issuer.url, "client_id": "muster", "algorithms": ["HS256"]});
    let bundle = json!([merged(wrong.clone(), json!({"kind": "provider"}))]);
    for answer in [
        api.put(PROVIDER, &wrong).await,
        api.patch(PROVIDER, &wrong).await,
        api.apply(&bundle).await,
    ] {
        assert!(answer.expect(422).text.contains("HS256"));
    }
}

#[tokio::test]
async fn a_kept_id_token_brings_back_neither_a_session_nor_groups() {
    let (api, issuer) = site().await;
    let at = |ago: u64| issuer.token(json!({"iat": now() - ago}));
    let alice = sign_on(&api, &at(300)).await.expect(201).json();
    let events = json!({"http://schemas.openid.net/event/backchannel-logout": {}});
    logout(
        &api,
        &issuer.token(json!({"events": events, "nonce": null, "iat": now() - 200})),
    )
    .await
    .expect(200);
    assert_eq!(reads(&api, &alice).await, 401);
    refuses(&api, &at(250), 401, "no longer valid").await;
    refuses(
        &api,
        &issuer.token(json!({"groups": [], "iat": now() - 100})),
        403,
        "no role",
    )
    .await;
    refuses(&api, &at(150), 401, "no longer valid").await;
    sign_on(&api, &at(0)).await.expect(201);
}

#[tokio::test]
async fn nothing_of_a_person_outlasts_what_the_provider_said() {
    let (api, issuer) = site().await;
    let alice = session(&api, &issuer, json!({})).await;
    let webhook = json!({"url": "http://localhost:9/", "secret": "a long random text", "owner": alice["user"]});
    assert!(
        api.put("/api/v1/webhooks/w", &webhook)
            .await
            .problem(422)
            .1
            .contains("service account")
    );
    api.patch(PROVIDER, &json!({"groups_claim": "roles"}))
        .await
        .expect(200);
    assert_eq!(reads(&api, &alice).await, 401);
}

#[tokio::test]
async fn groups_may_come_by_user_info_and_their_roles_are_shown() {
    let (api, issuer) = site().await;
    for (access_token, at_hash, status) in [
        ("ben", None, 403),
        ("ana", Some("other"), 403),
        ("ana", None, 201),
    ] {
        let claims =
            json!({"sub": "ana", "preferred_username": "ana", "groups": null, "at_hash": at_hash});
        let body = json!({"id_token": issuer.token(claims), "access_token": access_token});
        api.send(
            Request::post("/sign-on")
                .body(body.to_string().into())
                .unwrap(),
        )
        .await
        .expect(status);
    }
    let shown = api.get("/api/v1/users/sso:ana").await.expect(200).json();
    assert_eq!(shown["roles_from"], json!(["operator from group ops"]));
    let written = api
        .put("/api/v1/users/sso:ana", &shown)
        .await
        .expect(200)
        .json();
    assert_eq!(written["roles"], json!([]));
    let found = api
        .get("/api/v1/search/users?where=roles%3Doperator&fields=name,roles")
        .await;
    assert_eq!(
        found.expect(200).json()["items"],
        json!([{"name": "sso:ana", "roles": ["operator"]}])
    );
    let signed_on = api
        .get("/api/v1/audit?kind=user&action=signed_on&outcome=done")
        .await;
    assert_eq!(signed_on.json()["items"][0]["key"], "sso:ana");
}

//! Writing webhooks. Nothing is sent in these tests.

use muster_storage::model::{Object, ObjectKind, Webhook};
use serde_json::{Value, json};

use super::HOOK;
use crate::common::Api;
use crate::secrets::holds;

fn secret(api: &Api) -> String {
    let record = api
        .cluster
        .read(|state| state.object(ObjectKind::Webhook, "hook").cloned());
    muster_site::prepare::open_secret(&api.cluster, &record.unwrap().object).unwrap()
}

fn hook(path: &str, secret: Option<&str>) -> Value {
    let mut hook =
        json!({"kind": "webhook", "name": "hook", "url": format!("http://localhost:9/{path}")});
    if let Some(secret) = secret {
        hook["secret"] = secret.into();
    }
    hook
}

#[tokio::test]
async fn the_secret_is_sealed_and_outlasts_edits_and_new_keys() {
    let api = Api::new().await;
    for (given, said) in [
        (None, "is missing"),
        (Some(""), "is missing"),
        (Some("<secure>"), "none is stored"),
    ] {
        let (_, detail) = api.put(HOOK, &hook("a", given)).await.problem(422);
        assert!(
            detail.contains("secret: ") && detail.contains(said),
            "{detail}"
        );
    }
    let file = json!([hook("a", Some("s3cret"))]);
    api.apply(&file).await.expect(200);
    let mut read = api.get(HOOK).await.json();
    assert_eq!(
        (&read["secret"], read.get("secret_sealed")),
        (&json!("<secure>"), None)
    );
    api.apply(&file).await.expect(200);
    assert_eq!(api.get(HOOK).await.json(), read);

    read["description"] = "edited".into();
    api.put(HOOK, &read).await.expect(200);
    api.put(HOOK, &hook("a", None)).await.expect(200);
    api.patch(HOOK, &json!({"events": "machine, install"}))
        .await
        .expect(200);
    api.apply(&json!([hook("a", None)])).await.expect(200);
    api.post("/api/v1/cluster/rotate-keys", &json!({}))
        .await
        .expect(200);
    assert_eq!(secret(&api), "s3cret");
    assert!(!holds(&api, "s3cret"));
}

#[tokio::test]
async fn a_new_url_needs_the_secret_again_by_every_way_in() {
    let api = Api::new().await;
    let first = api
        .put(HOOK, &hook("a", Some("first")))
        .await
        .expect(201)
        .json();
    api.put(HOOK, &hook("b", Some("second"))).await.expect(200);
    let operations = json!([{"op": "replace", "path": "/url", "value": first["url"]}]).to_string();
    let mut answers = vec![
        api.call(
            "PATCH",
            HOOK,
            &["content-type: application/json-patch+json"],
            operations,
        )
        .await,
        api.post(
            "/api/v1/revert/webhooks/hook",
            &json!({"to": first["revision"]}),
        )
        .await,
    ];
    for moved in [hook("a", None), hook("a", Some("<secure>"))] {
        answers.extend([
            api.put(HOOK, &moved).await,
            api.patch(HOOK, &moved).await,
            api.apply(&json!([moved])).await,
        ]);
    }
    for answer in answers {
        let (_, detail) = answer.problem(422);
        assert!(
            ["secret: ", "`url`", "again"]
                .iter()
                .all(|it| detail.contains(it)),
            "{detail}"
        );
    }

    let mut copied = hook("a", None);
    copied["secret_sealed"] = api
        .cluster
        .read(|state| json!(state.get::<Webhook>("hook").unwrap().secret_sealed));
    for answer in [
        api.put(HOOK, &copied).await,
        api.patch(HOOK, &copied).await,
        api.apply(&json!([copied])).await,
    ] {
        assert_eq!(answer.problem(422).0, "unknown_field");
    }
    assert_eq!(secret(&api), "second");
}

#[test]
fn addresses_of_the_own_host_and_link_are_refused_in_any_spelling() {
    let check = |host| {
        let url = format!("http://{host}/");
        muster_journal::webhooks::check(&Object::Webhook(Webhook {
            url,
            ..Webhook::default()
        }))
    };
    for (sort, hosts) in [
        (
            "loopback",
            "127.0.0.1 127.1:80 2130706433 0x7f.0.0.9 0177.0.0.1 [::1] [::ffff:127.0.0.1] [::127.0.0.1] [2002:7f00:1::]",
        ),
        (
            "link-local",
            "169.254.1.1 [fe80::1] [::ffff:a9fe:101] [64:ff9b::169.254.1.1]",
        ),
        ("unspecified", "0.0.0.0 0 [::] [::ffff:0.0.0.0]"),
        ("multicast", "224.0.0.1 [ff02::1]"),
    ] {
        for host in hosts.split(' ') {
            assert!(
                check(host).is_err_and(|it| it.detail.contains(sort)),
                "{host}"
            );
        }
    }
    for host in [
        "10.0.0.1",
        "[fd00::1]:8080",
        "[::ffff:10.0.0.1]",
        "cmdb.example.org",
    ] {
        assert!(check(host).is_ok(), "{host}");
    }
}

#[tokio::test]
async fn what_could_never_work_is_refused_with_advice() {
    let api = Api::new().await;
    let key = rcgen::KeyPair::generate().unwrap().serialize_pem();
    for (field, value, said) in [
        ("url", "localhost:9", "begins with https://"),
        ("url", "http://joe:pw@localhost:9", "password"),
        ("url", "http://127.0.0.1:9", "loopback"),
        ("events", "machin", "did you mean `machine`?"),
        ("events", "install.faild", "did you mean `failed`?"),
        ("secret", "whsec_!", "base64"),
        ("ca", "/etc/ca.pem", "the text of the PEM file"),
        ("ca", &key, "private key"),
    ] {
        let mut wrong = hook("a", Some("s3cret"));
        wrong[field] = value.into();
        for answer in [
            api.put(HOOK, &wrong).await,
            api.apply(&json!([wrong])).await,
        ] {
            let (_, detail) = answer.problem(422);
            assert!(
                detail.contains(field) && detail.contains(said),
                "{value}: {detail}"
            );
        }
    }
}

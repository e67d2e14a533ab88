//! Streams and waits show only what may be read now, and end with the credentials and with the permission.

use axum::body::Body;
use axum::http::Request;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use muster_api::auth::Peer;
use serde_json::json;
use tower::ServiceExt as _;

use super::{User, rack, rule};
use crate::common::Api;
use crate::common::stream::Stream;

impl User<'_> {
    async fn stream(&self, path: &str) -> Stream {
        let (name, value) = self.header.split_once(": ").unwrap();
        let request = Request::get(format!("/api/v1{path}"))
            .header(name, value)
            .extension(Peer::Local { uid: 0 });
        let response = self
            .api
            .router
            .clone()
            .oneshot(request.body(Body::empty()).unwrap())
            .await
            .unwrap();
        assert_eq!(response.status(), 200);
        Stream {
            body: response.into_body().into_data_stream(),
            text: String::new(),
        }
    }
}

#[tokio::test]
async fn the_history_has_only_events_of_what_may_be_read() {
    let api = Api::with_machines(3).await;
    let user = User::new(&api, "own", rack("r1")).await;
    for (number, name) in [(1, "m1"), (2, "m2")] {
        api.lease(number.into(), 90 + number).await;
        api.lock(name).await;
    }
    api.install("m3").await;
    assert_eq!(user.column("/events?kind=install", "kind").await, "install");
    api.change("m3", json!({"labels": {"rack": "r0"}})).await;
    assert!(user.column("/events", "kind").await.starts_with("machine "));
    let text = user.get("/events").await.text;
    for hidden in ["m2", "m3", "10.77.0.92", "vmlinuz", "rules"] {
        assert!(!text.contains(hidden), "{hidden}: {text}");
    }
    assert!(user.json("/events?kind=lock&limit=1").await["next"].is_null());
    user.get("/events?kind=users").await.expect(403);
}

#[tokio::test]
async fn streams_follow_changed_permissions() {
    for path in ["/events?limit=2", "/watch", "/watch?label=slot"] {
        let api = Api::with_machines(2).await;
        let mut stream = User::new(&api, "own", rack("r1")).await.stream(path).await;
        for name in ["m2", "m1"] {
            api.change(name, json!({"description": "changed"})).await;
        }
        assert_eq!(stream.keys(1).await.0, ["m1"], "{path}");
        api.patch("/api/v1/roles/own", &json!({"rules": rack("r0")}))
            .await
            .expect(200);
        api.lock("m1").await;
        api.lock("m2").await;
        assert_eq!(
            stream.next().await.unwrap().1["object"]["machine"],
            "m2",
            "{path}"
        );
    }
}

#[tokio::test]
async fn a_watch_that_asks_for_it_says_when_permissions_change() {
    let api = Api::with_machines(2).await;
    let mut stream = User::new(&api, "own", rack("r1"))
        .await
        .stream("/watch?kinds=machine,permissions")
        .await;
    api.service_account("other", rack("r0")).await;
    api.change("m1", json!({"description": "changed"})).await;
    assert_eq!(stream.keys(1).await.0, ["m1"]);
    api.patch("/api/v1/roles/own", &json!({"rules": rack("r0")}))
        .await
        .expect(200);
    let (_, event) = stream.next().await.unwrap();
    assert_eq!(event["kind"], "permissions");
}

#[tokio::test]
async fn a_watch_says_that_a_machine_has_left_but_not_where_to() {
    let api = Api::with_machines(2).await;
    let mut stream = User::new(&api, "own", rack("r1"))
        .await
        .stream("/watch?list=true")
        .await;
    assert_eq!(stream.keys(1).await.0, ["m1"]);
    assert_eq!(stream.next().await.unwrap().1["action"], "synced");
    for name in ["m2", "m1"] {
        api.change(name, json!({"labels": {"rack": "private"}}))
            .await;
    }
    let (_, left) = stream.next().await.unwrap();
    assert_eq!([&left["action"], &left["key"]], ["left", "m1"]);
    assert!(!left.to_string().contains("private"), "{left}");
}

#[tokio::test]
async fn streams_and_waits_end_with_the_token_the_password_and_the_permission() {
    let password = "a long enough password";
    for (by_password, method, path, body, status) in [
        (false, "DELETE", "users/own/tokens", json!({}), 401),
        (false, "PATCH", "users/own", json!({"disabled": true}), 401),
        (
            true,
            "PATCH",
            "users/own",
            json!({"password": "another long password"}),
            401,
        ),
        (
            false,
            "PATCH",
            "roles/own",
            json!({"rules": [rule("read", &["subnets"])]}),
            403,
        ),
    ] {
        let api = Api::with_machines(1).await;
        let mut user = User::new(&api, "own", rack("r1")).await;
        if by_password {
            api.patch("/api/v1/users/own", &json!({"password": password}))
                .await
                .expect(200);
            user.header = format!(
                "authorization: Basic {}",
                BASE64_STANDARD.encode(format!("own:{password}"))
            );
        }
        let take_back = async {
            let streams = [
                user.stream("/events?kind=machine").await,
                user.stream("/watch?kinds=machine").await,
            ];
            let answer = api
                .call(method, &format!("/api/v1/{path}"), &[], body.to_string())
                .await;
            assert!(answer.status.is_success(), "{}", answer.text);
            for mut stream in streams {
                assert_eq!(stream.next().await, None, "{path} {body}");
            }
        };
        let (waited, ()) = tokio::join!(
            user.get("/wait/machines/m1?for=locked&timeout_secs=30"),
            take_back
        );
        waited.expect(status);
    }
}

#[tokio::test]
async fn nothing_is_sent_that_happened_after_the_revocation() {
    let api = Api::with_machines(1).await;
    let user = User::new(&api, "own", rack("r1")).await;
    let streams = [user.stream("/events").await, user.stream("/watch").await];
    api.delete("/api/v1/users/own").await.expect(204);
    api.lock("m1").await;
    for mut stream in streams {
        assert_eq!(stream.next().await, None);
    }
}

//! Uploads by users with few permissions, and by tokens that end meanwhile.

use std::io;
use std::time::Duration;

use axum::body::Body;
use futures::stream;
use muster_storage::Command;
use serde_json::json;
use tokio::sync::oneshot;

use super::{NONE, rule};
use crate::common::{Api, RouterAnswer};

#[tokio::test]
async fn a_file_is_refused_before_its_bytes_are_read() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    let rules =
        json!([{"verbs": ["write"], "kinds": ["artifacts"], "names": ["team/*", "vmlinuz"]}]);
    let user = api.service_account("team", rules).await;
    // A machine on which the user has no permissions boots `vmlinuz`.
    for (path, status) in [("other", 403), ("vmlinuz", 403), ("team/a", 400)] {
        let broken = Body::from_stream(stream::iter([Err::<&str, _>(io::Error::other("cut"))]));
        api.call(
            "PUT",
            &format!("/api/v1/artifacts/{path}"),
            &[&user],
            broken,
        )
        .await
        .expect(status);
        let announced = api
            .by(
                &user,
                "POST /uploads/announce",
                json!({"files": [{"path": path, "size": 1}]}),
            )
            .await;
        assert_eq!(announced.status == 403, status == 403, "{path}");
    }
    api.call("PUT", "/api/v1/artifacts/team/a", &[&user], "bytes")
        .await
        .expect(201);
}

/// Uploads a file, and does something after the node has begun to read it.
async fn upload(api: &Api, user: &str, meanwhile: impl Future<Output = ()>) -> RouterAnswer {
    let ((begun, has_begun), (go_on, goes_on)) = (oneshot::channel(), oneshot::channel());
    let body = Body::from_stream(stream::once(async move {
        begun.send(()).unwrap();
        goes_on.await.map(|()| "bytes")
    }));
    let between = async {
        has_begun.await.unwrap();
        meanwhile.await;
        go_on.send(()).unwrap();
    };
    let headers = [user];
    tokio::join!(
        api.call("PUT", "/api/v1/artifacts/team/file", &headers, body),
        between
    )
    .0
}

#[tokio::test]
async fn an_upload_outlasts_the_end_of_its_token_but_not_a_revocation() {
    let api = Api::new().await;
    let user = api
        .service_account("team", json!([rule("write", &["artifacts"])]))
        .await;
    let revoke = async {
        api.delete("/api/v1/users/team/tokens").await.expect(204);
    };
    upload(&api, &user, revoke).await.expect(401);

    let made = api
        .post("/api/v1/users/team/tokens", &json!({"ttl_secs": 4}))
        .await
        .json();
    let user = format!("authorization: Bearer {}", made["token"].as_str().unwrap());
    let expire = async {
        while api.by(&user, "GET /artifacts", NONE).await.status != 401 {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        api.propose(Command::Expire).await;
    };
    tokio::time::timeout(Duration::from_secs(60), upload(&api, &user, expire))
        .await
        .unwrap()
        .expect(201);
}

//! Tests of `rest/layers/pace.rs`.

use std::io;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::Version;
use axum::response::IntoResponse as _;
use axum::response::Response;
use axum::routing::post;
use axum::{Router, middleware};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use muster_api::test_support::layers_pace::{PACE, keep};
use muster_types::{Code, Problem};
use tokio::time::{Instant, sleep};
use tower::ServiceExt as _;

async fn length(body: Body) -> Response {
    match axum::body::to_bytes(body, usize::MAX).await {
        Ok(bytes) => bytes.len().to_string().into_response(),
        Err(error) => Problem::new(Code::Malformed, error.to_string()).into_response(),
    }
}

/// A body that comes in pieces of so many octets, with a pause before each.
fn dripping(piece: usize, pause: Duration, count: usize) -> Body {
    let pieces = stream::iter(0..count).then(move |_| async move {
        sleep(pause).await;
        Ok::<_, io::Error>(vec![0; piece])
    });
    Body::from_stream(pieces)
}

async fn answer(body: Body) -> Response {
    let router = Router::new()
        .route("/", post(length))
        .layer(middleware::from_fn(keep));
    let request = Request::post("/").body(body).unwrap();
    router.oneshot(request).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_body_may_be_slow_but_has_to_keep_coming() {
    let seconds = Duration::from_secs;
    // Half a body, and then nothing; or hardly anything.
    let half = stream::iter([Ok::<_, io::Error>("half")]).chain(stream::pending());
    for stopping in [Body::from_stream(half), dripping(1, seconds(10), 1000)] {
        let begun = Instant::now();
        assert_eq!(answer(stopping).await.status(), 408);
        assert_eq!(begun.elapsed().as_secs(), PACE.1.as_secs());
    }
    // An hour on a slow link.
    let slow = answer(dripping(64 << 10, seconds(50), 72)).await;
    assert_eq!(slow.status(), 200);
}

#[tokio::test]
async fn the_rest_of_a_refused_body_is_taken() {
    for version in [Version::HTTP_11, Version::HTTP_2] {
        let (taken, was_taken) = tokio::sync::oneshot::channel();
        let piece = stream::once(async move { taken.send(()).map(|()| "all") });
        let body = Body::from_stream(piece.map_err(|()| io::Error::other("too late")));
        let router = Router::new().layer(middleware::from_fn(keep));
        let request = Request::post("/").version(version).body(body).unwrap();
        assert_eq!(router.oneshot(request).await.unwrap().status(), 404);
        assert_eq!(was_taken.await, Ok(()), "{version:?}");
    }
}

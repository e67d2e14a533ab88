//! Reads server-sent events.

use std::time::Duration;

use crate::common::Api;
use axum::body::{Body, BodyDataStream};
use axum::http::Request;
use futures::StreamExt as _;
use muster_api::auth::Peer;
use serde_json::Value;
use tower::ServiceExt as _;

/// A stream of events being read.
pub struct Stream {
    pub body: BodyDataStream,
    pub text: String,
}

impl Stream {
    pub async fn open(api: &Api, path: &str, last: Option<&str>) -> Self {
        let mut request = Request::builder().uri(path);
        if let Some(last) = last {
            request = request.header("last-event-id", last);
        }
        let mut request = request.body(Body::empty()).unwrap();
        request.extensions_mut().insert(Peer::Local { uid: 0 });
        let response = api.router.clone().oneshot(request).await.unwrap();
        assert_eq!(response.status(), 200);
        assert_eq!(response.headers()["content-type"], "text/event-stream");
        Self {
            body: response.into_body().into_data_stream(),
            text: String::new(),
        }
    }

    /// The next event: its id, and what it says.
    pub async fn next(&mut self) -> Option<(Option<String>, Value)> {
        loop {
            if let Some((event, rest)) = self.text.split_once("\n\n") {
                let field = |name: &str| {
                    let mut lines = event.lines();
                    lines.find_map(|line| Some(line.strip_prefix(name)?.trim().to_owned()))
                };
                let found =
                    field("data:").map(|data| (field("id:"), serde_json::from_str(&data).unwrap()));
                self.text = rest.to_owned();
                if found.is_some() {
                    return found;
                }
                continue;
            }
            let piece = tokio::time::timeout(Duration::from_secs(5), self.body.next());
            let piece = piece.await.expect("an event in time")?;
            self.text
                .push_str(std::str::from_utf8(&piece.unwrap()).unwrap());
        }
    }

    /// Keys of the next events, and the id of the last.
    pub async fn keys(&mut self, count: usize) -> (Vec<String>, Option<String>) {
        let (mut keys, mut last) = (Vec::new(), None);
        for _ in 0..count {
            let (id, event) = self.next().await.unwrap();
            keys.push(event["key"].as_str().unwrap().to_owned());
            last = id;
        }
        (keys, last)
    }
}

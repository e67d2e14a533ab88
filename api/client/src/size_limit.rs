//! Recognises the limit that a reverse proxy sets on the size of requests.
//!
//! A proxy answers 413 as soon as it has the headers, and may close the connection while the body is still being sent.
//! Its answer is then lost, and the client sees only a broken connection.

use std::time::Duration;

use muster_types::{Code, Problem};
use reqwest::{Body, Method, Response, StatusCode, header};

use super::cause::Way;
use super::{ApiCall, ApiClient, ClientError};

/// A shorter body is sent at once, so the answer to it is not lost.
const PROBED_BYTES_MIN: u64 = 64 << 10;

/// How long a proxy may take to refuse a probe. One that would take the body waits for it.
const PROBE_WAIT: Duration = Duration::from_secs(2);

/// Whether something other than a node says that the request is too large.
pub(super) fn is_refusal(response: &Response) -> bool {
    response.status() == StatusCode::PAYLOAD_TOO_LARGE
        && !response.headers().contains_key("muster-node")
}

/// The error for such a refusal by `target`.
pub(super) async fn error(target: &str, call: &ApiCall) -> ClientError {
    let bytes = call.payload.length().await;
    let detail = format!(
        "the request has {bytes} bytes, which is over the size limit of the proxy at {target} (it answered 413); \
         raise that limit (nginx: `client_max_body_size`), or use the address of a node as the endpoint"
    );
    let problem = Problem::new(Code::TooLarge, detail);
    ClientError::Problem {
        status: problem.status.as_u16(),
        code: problem.code.word().to_owned(),
        body: problem.to_value(),
        detail: problem.detail,
    }
}

impl ApiClient {
    /// Whether a connection has broken because of a size limit. It announces the same length again and sends no body,
    /// so that the answer can be read. The method is OPTIONS, which changes nothing if it reaches a node.
    pub(super) async fn has_hit_size_limit(
        &self,
        base: &str,
        call: &ApiCall,
        error: &reqwest::Error,
    ) -> bool {
        if self.way == Way::Socket || error.is_builder() || error.is_connect() || error.is_timeout()
        {
            return false;
        }
        let bytes = call.payload.length().await;
        let Some(url) = call.url(base).ok().filter(|_| bytes >= PROBED_BYTES_MIN) else {
            return false;
        };
        let withheld = futures::stream::pending::<std::io::Result<Vec<u8>>>();
        let probe = self
            .http
            .request(Method::OPTIONS, url)
            .header(header::CONTENT_LENGTH, bytes)
            .body(Body::wrap_stream(withheld))
            .timeout(PROBE_WAIT);
        probe.send().await.is_ok_and(|answer| is_refusal(&answer))
    }
}

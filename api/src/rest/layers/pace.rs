//! Ends requests whose body arrives too slowly, and connections whose last body was not read.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::{Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures::TryStreamExt as _;
use http_body_util::{BodyExt as _, Limited};
use hyper::body::{Frame, SizeHint};
use muster_types::{Code, Problem};
use parking_lot::Mutex;
use tokio::time::{Instant, Sleep, sleep, timeout};

/// At least this many bytes of a body must arrive in this time.
pub const PACE: (u64, Duration) = (64 << 10, Duration::from_secs(60));

/// The rest of a refused body is still taken, up to this size and for this long. If the connection were closed while
/// the client sends, it would get an error in place of the refusal. So does curl 7.88 if a stream of HTTP/2 is reset.
const LINGER: (usize, Duration) = (1 << 20, Duration::from_secs(2));

/// Answers 408 when the body arrives too slowly.
pub async fn keep(request: Request, next: Next) -> Response {
    if request.body().is_end_stream() {
        return next.run(request).await;
    }
    let version = request.version();
    let waits_to_send = request.headers().contains_key(header::EXPECT);
    let ending = Arc::new(BodyEnding::default());
    let paced = |body| Body::new(Paced::new(body, Arc::clone(&ending)));
    let response = next.run(request.map(paced)).await;
    let closing = [(header::CONNECTION, "close")];
    if !ending.given_up.load(Ordering::Relaxed) {
        let is_unread = !ending.read.load(Ordering::Relaxed);
        let rest = ending.rest.lock().take();
        if let Some(rest) = rest.filter(|_| is_unread && !waits_to_send) {
            tokio::spawn(discard(rest));
        }
        // An unread body can end the connection. Say so, or the client loses its next request (RFC 9112 §9.6).
        let closes = version == Version::HTTP_11 && is_unread;
        return (closes.then_some(closing), response).into_response();
    }
    let (octets, time) = PACE;
    let detail = format!(
        "the body arrives too slowly: less than {octets} bytes came in {} seconds",
        time.as_secs()
    );
    (closing, Problem::new(Code::TooSlow, detail)).into_response()
}

async fn discard(rest: Body) {
    let (bytes, time) = LINGER;
    let pieces = Limited::new(rest, bytes).into_data_stream();
    // The client has its answer, however its body ends.
    let _ = timeout(time, pieces.try_all(|_| async { true })).await;
}

/// What became of a body.
#[derive(Default)]
struct BodyEnding {
    read: AtomicBool,
    given_up: AtomicBool,
    /// What its reader has left of it.
    rest: Mutex<Option<Body>>,
}

/// A body that ends with an error when it is too slow. Time that its reader takes does not count.
struct Paced {
    body: Body,
    ending: Arc<BodyEnding>,
    /// Bytes that must arrive in the remaining time.
    owed: u64,
    left: Duration,
    /// While waiting for the client: since when, and until when.
    waiting: Option<(Instant, Pin<Box<Sleep>>)>,
}

impl Paced {
    fn new(body: Body, ending: Arc<BodyEnding>) -> Self {
        let (owed, left) = PACE;
        Self {
            body,
            ending,
            owed,
            left,
            waiting: None,
        }
    }
}

impl Drop for Paced {
    fn drop(&mut self) {
        *self.ending.rest.lock() = Some(std::mem::take(&mut self.body));
    }
}

impl HttpBody for Paced {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = &mut *self;
        let Poll::Ready(frame) = Pin::new(&mut this.body).poll_frame(context) else {
            let left = this.left;
            let begin = || (Instant::now(), Box::pin(sleep(left)));
            let (_, until) = this.waiting.get_or_insert_with(begin);
            return until.as_mut().poll(context).map(|()| {
                this.ending.given_up.store(true, Ordering::Relaxed);
                Some(Err(axum::Error::new("the body arrives too slowly")))
            });
        };
        if frame.is_none() || this.body.is_end_stream() {
            this.ending.read.store(true, Ordering::Relaxed);
        }
        if let Some((since, _)) = this.waiting.take() {
            this.left = this.left.saturating_sub(since.elapsed());
        }
        let data = frame
            .as_ref()
            .and_then(|frame| frame.as_ref().ok()?.data_ref());
        this.owed = this.owed.saturating_sub(data.map_or(0, Bytes::len) as u64);
        if this.owed == 0 {
            (this.owed, this.left) = PACE;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

//! Serves the tree by HTTP/1, with exact lengths, ranges and bounded connections. Only folders of media redirect.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt as _;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use muster_agent_protocol::download::{DAMAGED_STATUS, PIECES_PREFIX, PROGRESS_PATH};
use muster_api::server::{ClientLimit, Listeners, count_malformed};
use socket2::SockRef;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::report::report;
use super::send_file::{FileConnection, Outbox};
use super::target::{BootPathTarget, MEDIA, without_token};
use super::tree::{Content, Problem, Requester, Tree};
use super::{DRAIN, listing, metrics};
use super::{diskless_report, host_keys, sharing};
use crate::spans::{Protocol, Visit};

/// Most open connections. More are closed at once, so that the client tries the next node.
const CONNECTIONS_MAX: usize = 4096;

/// Most open connections from one address. A whole rack may share one.
const CONNECTIONS_PER_CLIENT_MAX: usize = CONNECTIONS_MAX / 16;

/// How long a connection may be idle, or take to send the headers of a request.
const IDLE: Duration = Duration::from_secs(75);

/// The longest body of a POST for a rendered file. Installers describe their hardware in it.
const POSTED_MAX: usize = 64 << 10;

/// The paths below that of a machine at which a POST does not mean a rendered file.
const POSTED_PATHS: [&str; 3] = [host_keys::PATH, diskless_report::PATH, PROGRESS_PATH];

/// The user agent of UEFI firmware.
const UEFI_HTTP_BOOT: &[u8] = b"UefiHttpBoot/";

/// What marks the requests of loaders that find `Content-Length` only in this spelling.
const CASE_SENSITIVE_LOADERS: [&[u8]; 4] = [
    b"User-Agent: GRUB",
    // Shims before September 2021, and the GRUB of the RHEL family, which call themselves as the firmware does.
    b"User-Agent: UefiHttpBoot/",
    // U-Boot with lwIP.
    b"User-Agent: lwIP/",
    // U-Boot with its own network stack sends no headers.
    b" HTTP/1.0\r\n\r\n",
];

/// The revision of the state from which a file was rendered.
const REVISION: HeaderName = HeaderName::from_static("muster-revision");

/// Which objects went into a file, each with its revision.
const MADE_OF: HeaderName = HeaderName::from_static("muster-made-of");

/// How many unsent bytes may wait in a connection's socket. With few connections, they are enough
/// to keep a fast machine busy. With many connections, they are so few that all get their turn
/// often.
fn unsent_max(connections: usize) -> u32 {
    const ALL: usize = 16 << 20;
    let share = ALL / connections.max(1);
    u32::try_from(share.clamp(256 << 10, 2 << 20)).unwrap_or(u32::MAX)
}

/// Serves until `stop`, then lets running requests end within [`DRAIN`].
pub(super) async fn serve(listener: Listeners, tree: Tree, stop: CancellationToken) {
    let mut builder = hyper::server::conn::http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE)
        .max_buf_size(64 * 1024);
    let running = GracefulShutdown::new();
    let room = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let transfers = tree.cluster().transfers().clone();
    let open = {
        let room = Arc::clone(&room);
        move || {
            let open = CONNECTIONS_MAX.saturating_sub(room.available_permits());
            metrics::connections(open);
            transfers.set_http(open);
            open
        }
    };
    let client_limit = ClientLimit::of(CONNECTIONS_PER_CLIENT_MAX, "boot");
    while let Some((stream, peer)) = accept(&listener, &stop).await {
        let Ok(permit) = Arc::clone(&room).try_acquire_owned() else {
            client_limit.refuse(peer.ip());
            continue;
        };
        let Some(client_permit) = client_limit.take(peer.ip()) else {
            continue;
        };
        let _ = SockRef::from(&stream).set_tcp_notsent_lowat(unsent_max(open()));
        let address = peer.ip().to_canonical();
        let outbox = Outbox::default();
        let tree = tree.clone();
        let caller = Arc::new(Caller {
            tree,
            address,
            outbox: outbox.clone(),
        });
        let service = service_fn(move |request| answer(Arc::clone(&caller), request));
        let (mut builder, watcher, stop) = (builder.clone(), running.watcher(), stop.clone());
        let connection = async move {
            let Some(Ok(wants_capitals)) = stop
                .run_until_cancelled(timeout(IDLE, wants_capitals(&stream)))
                .await
            else {
                return Ok(());
            };
            builder.title_case_headers(wants_capitals);
            let stream = TokioIo::new(FileConnection::new(stream, outbox));
            watcher
                .watch(builder.serve_connection(stream, service))
                .await
        };
        let closed = open.clone();
        tokio::spawn(async move {
            if let Err(error) = connection.await {
                count_malformed("boot", &error);
                tracing::debug!(address = %peer.ip(), %error, "boot connection ended early");
            }
            drop((permit, client_permit));
            closed();
        });
    }
    drop(listener);
    if timeout(DRAIN, running.shutdown()).await.is_err() {
        tracing::warn!("this node stopped before some boot requests were done, and cut them off");
    }
}

/// Whether the first request comes from one of the [`CASE_SENSITIVE_LOADERS`]. Others get the names of headers in lower
/// case, because scripts may rely on that.
async fn wants_capitals(stream: &TcpStream) -> bool {
    let mut head = [0; 1024];
    let length = stream.peek(&mut head).await.unwrap_or(0);
    let head = head.get(..length).unwrap_or_default();
    CASE_SENSITIVE_LOADERS
        .iter()
        .any(|mark| head.windows(mark.len()).any(|part| part == *mark))
}

/// The next connection; none when the service stops.
async fn accept(listener: &Listeners, stop: &CancellationToken) -> Option<(TcpStream, SocketAddr)> {
    loop {
        let accepted = tokio::select! {
            () = stop.cancelled() => return None,
            accepted = listener.accept() => accepted,
        };
        match accepted {
            Ok((stream, peer)) => {
                // Response headers must not wait for the client's delayed ACKs.
                let _ = stream.set_nodelay(true);
                return Some((stream, peer));
            }
            Err(error) => {
                // Most often no file descriptor is left; some will be freed.
                tracing::warn!(%error, "cannot accept a boot connection");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

/// What all requests of one connection share.
struct Caller {
    tree: Tree,
    address: IpAddr,
    outbox: Outbox,
}

async fn answer(caller: Arc<Caller>, request: Request<Incoming>) -> Result<Response, Infallible> {
    let (tree, address) = (&caller.tree, caller.address);
    let began = Instant::now();
    let (head, body) = request.into_parts();
    let client = Requester {
        virtual_ip: None,
        address,
        is_root: false,
        uefi_http: head
            .headers
            .get(header::USER_AGENT)
            .is_some_and(|agent| agent.as_bytes().starts_with(UEFI_HTTP_BOOT)),
        visit: Visit {
            protocol: Protocol::Http,
            began,
        },
    };
    let of_pieces = head.uri.path().strip_prefix(PIECES_PREFIX);
    let target = BootPathTarget::parse(of_pieces.unwrap_or(head.uri.path()), head.uri.query())
        .map(|target| target.with_token(bearer(&head.headers)));
    let kind = target.as_ref().map_or("unknown", BootPathTarget::kind);
    let response = match target {
        None => refusal(StatusCode::NOT_FOUND, "there is nothing at this path"),
        Some(BootPathTarget::Report { machine, token }) => {
            let request = (&head, Body::new(body));
            Box::pin(report(tree, machine, token.as_deref(), client, request)).await
        }
        Some(BootPathTarget::File {
            machine,
            path,
            token,
            ..
        }) if POSTED_PATHS.contains(&&*path) && head.method == Method::POST => {
            let sender = (machine, token.as_deref().unwrap_or_default());
            Box::pin(take_post(
                tree,
                sender,
                &path,
                client,
                (&head, Body::new(body)),
            ))
            .await
        }
        Some(target) => match method_refusal(&target, &head.method, body).await {
            Some(refusal) => refusal,
            None => {
                let found = match of_pieces {
                    Some(_) => Box::pin(tree.pieces(&target, client)).await,
                    None => tree.find(&target, client).await,
                };
                get(tree, found, &head, caller.outbox.clone()).await
            }
        },
    };
    let status = response.status();
    metrics::answered(kind, status.as_u16(), began.elapsed());
    log(client.address, kind, &head.uri, status);
    Ok(response)
}

/// Takes what a machine posts to one of the [`POSTED_PATHS`].
async fn take_post(
    tree: &Tree,
    (machine, token): (Uuid, &str),
    path: &str,
    client: Requester,
    (head, body): (&Parts, Body),
) -> Response {
    let stored = match path {
        PROGRESS_PATH => {
            return sharing::take_report(tree, (machine, token), client, body)
                .await
                .into_response();
        }
        host_keys::PATH => host_keys::store(tree, machine, token, body).await,
        _ => diskless_report::store(tree, machine, token, head.uri.query(), body).await,
    };
    stored.map(|()| "committed\n").into_response()
}

/// The token in the header of a request (RFC 6750 §2.1).
pub(super) fn bearer(headers: &HeaderMap) -> Option<String> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, token) = value.trim().split_once(' ')?;
    let is_bearer = scheme.eq_ignore_ascii_case("bearer");
    is_bearer.then(|| token.trim().to_owned())
}

/// Failures below `/media/` are no warnings, because they come by the thousand. Their causes are in the log.
fn log(client: IpAddr, kind: &str, uri: &Uri, status: StatusCode) {
    let (path, status) = (|| without_token(uri.path()), status.as_u16());
    if status >= 500 && kind != MEDIA {
        tracing::warn!(address = %client, path = %path(), status, "boot request failed");
    } else {
        tracing::debug!(address = %client, path = %path(), status, "boot request");
    }
}

/// Some installers fetch their answers by POST. That gets the same file as a GET.
async fn method_refusal(
    target: &BootPathTarget,
    method: &Method,
    body: Incoming,
) -> Option<Response> {
    let is_file = matches!(target, BootPathTarget::File { .. });
    let (allowed, problem) = match *method {
        Method::GET | Method::HEAD => return None,
        Method::POST if is_file => return Box::pin(body_refusal(Body::new(body))).await,
        _ if is_file => (
            "GET, HEAD, POST",
            "only GET, HEAD and POST are allowed here",
        ),
        _ => ("GET, HEAD", "only GET and HEAD are allowed here"),
    };
    let refusal = refusal(StatusCode::METHOD_NOT_ALLOWED, problem);
    Some(([(header::ALLOW, allowed)], refusal).into_response())
}

/// Reads a body and drops it. With unread bytes, the connection could be reset before the client has its answer.
pub(super) async fn body_refusal(body: Body) -> Option<Response> {
    match timeout(IDLE, muster_api::server::read_limited(body, POSTED_MAX)).await {
        Ok(Ok(_)) => None,
        Ok(Err(_)) => {
            let problem = format!("the body can have at most {POSTED_MAX} bytes");
            Some(refusal(StatusCode::PAYLOAD_TOO_LARGE, &problem))
        }
        Err(_) => Some(refusal(
            StatusCode::REQUEST_TIMEOUT,
            "the body took too long to arrive",
        )),
    }
}

async fn get(
    tree: &Tree,
    found: Result<Content, Problem>,
    request: &Parts,
    outbox: Outbox,
) -> Response {
    let content = match found {
        Ok(content) => content,
        Err(problem) => return refused(&problem),
    };
    let outbox = (request.method != Method::HEAD).then_some(outbox);
    match content_response(tree, content, outbox, &request.headers).await {
        Ok(response) => response,
        Err(problem) => refused(&problem),
    }
}

pub(super) fn refused(problem: &Problem) -> Response {
    let status = match problem {
        Problem::NotFound(_) => StatusCode::NOT_FOUND,
        Problem::Folder(path) => {
            let location = [(header::LOCATION, format!("/{}/", listing::encoded(path)))];
            return (
                location,
                refusal(StatusCode::MOVED_PERMANENTLY, &problem.to_string()),
            )
                .into_response();
        }
        Problem::Private
        | Problem::Token
        | Problem::NoAttempt
        | Problem::HttpsOnly
        | Problem::RootOnly
        | Problem::ClaimInDoubt(_)
        | Problem::InstallStopped(_)
        | Problem::Stranger(_) => StatusCode::FORBIDDEN,
        Problem::NoHostKey
        | Problem::Unconfirmed
        | Problem::Interrupted
        | Problem::Peers
        | Problem::PiecesPending => StatusCode::SERVICE_UNAVAILABLE,
        Problem::Damaged => StatusCode::from_u16(DAMAGED_STATUS).unwrap_or_default(),
        Problem::Render(_) | Problem::Iso(_) | Problem::Disk(_) => {
            StatusCode::INTERNAL_SERVER_ERROR
        }
    };
    if let Problem::Disk(error) = problem {
        tracing::error!(%error, "cannot read a boot file");
    }
    refusal(status, &problem.to_string())
}

pub(super) fn refusal(status: StatusCode, text: &str) -> Response {
    (status, format!("{text}\n")).into_response()
}

/// The response with the requested part of the content. Without an outbox it has only headers.
async fn content_response(
    tree: &Tree,
    mut content: Content,
    outbox: Option<Outbox>,
    request: &HeaderMap,
) -> Result<Response, Problem> {
    let length = content.length;
    let etag = ["\"", &content.etag, "\""].concat();
    let mut response = Response::new(Body::empty());
    let headers = response.headers_mut();
    headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    set(headers, header::ETAG, &etag);
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static(content.media),
    );
    if let Some(provenance) = &content.provenance {
        set(headers, REVISION, &provenance.revision.to_string());
        set(headers, MADE_OF, &provenance.to_string());
    }
    if matches(request, &header::IF_NONE_MATCH, &etag) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        return Ok(response);
    }
    let range = match wanted(request, &etag, length) {
        WantedRange::All => 0..length,
        WantedRange::Part(range) => {
            let last = range.end.saturating_sub(1);
            let value = format!("bytes {}-{last}/{length}", range.start);
            set(headers, header::CONTENT_RANGE, &value);
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            range
        }
        WantedRange::Nothing => {
            set(headers, header::CONTENT_RANGE, &format!("bytes */{length}"));
            set(headers, header::CONTENT_LENGTH, "0");
            *response.status_mut() = StatusCode::RANGE_NOT_SATISFIABLE;
            return Ok(response);
        }
    };
    let octets = range.end.saturating_sub(range.start);
    response
        .headers_mut()
        .insert(header::CONTENT_LENGTH, octets.into());
    if let Some(outbox) = outbox {
        let mut left = octets;
        let mut fact = content.fact.take().filter(|_| range.end == length);
        let chunks = content.chunks(tree.cluster(), range, outbox).await?;
        *response.body_mut() = Body::from_stream(chunks.inspect(move |chunk| {
            if let Ok(chunk) = chunk {
                left = left.saturating_sub(chunk.len() as u64);
                if left == 0
                    && let Some(fact) = fact.take()
                {
                    fact.sent();
                }
            }
        }));
    }
    Ok(response)
}

fn set(headers: &mut HeaderMap, name: HeaderName, value: &str) {
    // All values are printable: digits, digests and constants.
    if let Ok(value) = HeaderValue::from_str(value) {
        headers.insert(name, value);
    }
}

/// Whether a condition header names this ETag.
fn matches(request: &HeaderMap, name: &HeaderName, etag: &str) -> bool {
    let value = request.get(name).and_then(|value| value.to_str().ok());
    value.is_some_and(|value| {
        let mut tags = value.split(',').map(str::trim);
        tags.any(|tag| tag == "*" || tag.trim_start_matches("W/") == etag)
    })
}

/// The part of the content that a request wants (RFC 9110 §14).
#[derive(Debug, PartialEq, Eq)]
enum WantedRange {
    All,
    Part(Range<u64>),
    Nothing,
}

fn wanted(request: &HeaderMap, etag: &str, length: u64) -> WantedRange {
    let range = request
        .get(header::RANGE)
        .and_then(|value| value.to_str().ok());
    let unchanged = match request.get(header::IF_RANGE) {
        None => true,
        Some(tag) => tag.as_bytes() == etag.as_bytes(),
    };
    match range.filter(|_| unchanged) {
        None => WantedRange::All,
        Some(range) => part(range, length),
    }
}

/// Reads one range. A request with several ranges or an invalid one gets the whole file, as the RFC allows.
fn part(range: &str, length: u64) -> WantedRange {
    let ranges = http_range_header::parse_range_header(range).ok();
    let Some(ranges) = ranges.filter(|ranges| ranges.len() == 1) else {
        return WantedRange::All;
    };
    match ranges.validate(length).as_deref() {
        Ok([range]) => WantedRange::Part(*range.start()..range.end().saturating_add(1)),
        _ => WantedRange::Nothing,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges() {
        let check = |range, expected| assert_eq!(part(range, 10), expected, "{range}");
        check("bytes=0-0", WantedRange::Part(0..1));
        check("bytes=2-5", WantedRange::Part(2..6));
        check("bytes=2-", WantedRange::Part(2..10));
        check("bytes=2-99999999999999999999", WantedRange::Part(2..10));
        check("bytes=2-18446744073709551615", WantedRange::Part(2..10));
        check("bytes=-3", WantedRange::Part(7..10));
        check("bytes=-30", WantedRange::Part(0..10));
        check("bytes=10-", WantedRange::Nothing);
        check("bytes=-0", WantedRange::Nothing);
        check("bytes=5-2", WantedRange::All);
        check("bytes=0-1,3-4", WantedRange::All);
        check("lines=0-1", WantedRange::All);
        check("bytes=", WantedRange::All);
        check("bytes=-", WantedRange::All);
    }

    #[test]
    fn few_connections_have_more_octets_waiting_than_many() {
        for (connections, most) in [(0, 2048), (1, 2048), (8, 2048), (32, 512), (4096, 256)] {
            assert_eq!(unsent_max(connections), most << 10, "{connections}");
        }
    }

    #[test]
    fn range_of_nothing_is_unsatisfiable() {
        assert_eq!(part("bytes=0-", 0), WantedRange::Nothing);
    }

    #[test]
    fn range_of_older_content_gives_all() {
        let mut headers = HeaderMap::new();
        headers.insert(header::RANGE, HeaderValue::from_static("bytes=1-"));
        assert_eq!(wanted(&headers, "\"a\"", 5), WantedRange::Part(1..5));
        headers.insert(header::IF_RANGE, HeaderValue::from_static("\"a\""));
        assert_eq!(wanted(&headers, "\"a\"", 5), WantedRange::Part(1..5));
        headers.insert(header::IF_RANGE, HeaderValue::from_static("\"b\""));
        assert_eq!(wanted(&headers, "\"a\"", 5), WantedRange::All);
    }
}

//! Serves the web console from the binary: one page at `/` and below `/console`, and its files below `/assets`.
//!
//! The console is a client of the API. All that it gets here besides its files is the list of nodes, so that it can go
//! on at another one (`docs/development/adr/0026-the-console-chooses-its-node.md`).

use std::io::Read as _;
use std::net::SocketAddr;

use axum::Router;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse as _, Response};
use axum::routing::get;
use flate2::read::GzDecoder;

// `PAGE`, and `ASSETS` by their names, each compressed with gzip.
include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// Where the page has the list of nodes.
const NODES_MARK: &str = "MUSTER_NODES";

/// The page runs only its own scripts and cannot turn text into markup. The nodes follow at the end.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; base-uri 'none'; \
    form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; \
    trusted-types svelte-trusted-html; connect-src 'self'";

/// A member of the cluster.
#[derive(Debug)]
pub struct ConsoleNode {
    /// Its name.
    pub name: String,
    /// Where its API listens.
    pub api: SocketAddr,
}

/// The routes of the console. They need no credentials.
pub fn router(nodes: impl Fn() -> Vec<ConsoleNode> + Clone + Send + Sync + 'static) -> Router {
    let page = get(move || async move { page(&nodes()) });
    Router::new()
        .route("/", page.clone())
        .route("/console", page.clone())
        .route("/console/", page.clone())
        .route("/console/{*page}", page)
        .route("/assets/{name}", get(asset))
}

fn page(nodes: &[ConsoleNode]) -> Response {
    let (mut policy, mut list) = (POLICY.to_owned(), Vec::new());
    for ConsoleNode { name, api } in nodes {
        let name = name.replace(
            |c: char| !c.is_ascii_alphanumeric() && !".-_".contains(c),
            "_",
        );
        // The grammar of a policy has no IPv6 addresses (CSP 3, §2.3.1), so for such a node it can name only the port.
        policy += &match api {
            SocketAddr::V4(api) => format!(" https://{api}"),
            SocketAddr::V6(api) => format!(" https://*:{}", api.port()),
        };
        list.push(format!("{name}=https://{api}"));
    }
    let headers = [
        (header::CONTENT_SECURITY_POLICY, policy.as_str()),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, Html(PAGE.replace(NODES_MARK, &list.join(" ")))).into_response()
}

async fn asset(Path(name): Path<String>, request: HeaderMap) -> Response {
    let Some((_, packed)) = ASSETS.iter().find(|(known, _)| *known == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let media_type = match name.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/plain; charset=utf-8",
    };
    // Every other name has a digest of its file, so its contents never change.
    let caching = if name == "licences.txt" {
        "no-store"
    } else {
        "public, max-age=31536000, immutable"
    };
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, caching),
        (header::VARY, "accept-encoding"),
    ];
    let accepted = request.get(header::ACCEPT_ENCODING);
    let mut accepted = accepted
        .and_then(|it| it.to_str().ok())
        .unwrap_or_default()
        .split(',');
    if accepted.any(|it| it.trim() == "gzip") {
        return (headers, [(header::CONTENT_ENCODING, "gzip")], *packed).into_response();
    }
    let mut plain = Vec::new();
    match GzDecoder::new(*packed).read_to_end(&mut plain) {
        Ok(_) => (headers, plain).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

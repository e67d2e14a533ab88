//! The page at `/docs`, on which people browse and try the API. It loads nothing from other hosts.

use axum::Router;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use muster_types::service as api;

use crate::SharedApp;
use crate::rest::handlers::Handlers;

/// People type passwords into the page. So it runs only its own scripts, talks only to this node, and cannot turn text
/// into markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Path, media type and contents.
const FILES: [(&str, &str, &str); 6] = [
    (
        "/docs/style.css",
        "text/css; charset=utf-8",
        include_str!("page/style.css"),
    ),
    ("/docs/main.js", SCRIPT, include_str!("page/main.js")),
    ("/docs/api.js", SCRIPT, include_str!("page/api.js")),
    ("/docs/dom.js", SCRIPT, include_str!("page/dom.js")),
    ("/docs/schema.js", SCRIPT, include_str!("page/schema.js")),
    ("/docs/request.js", SCRIPT, include_str!("page/request.js")),
];

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_DOCS, move || async move {
        file("text/html; charset=utf-8", include_str!("page/index.html"))
    });
}

/// The routes of the files that the page loads.
pub fn files() -> Router<SharedApp> {
    FILES
        .into_iter()
        .fold(Router::new(), |router, (path, media_type, contents)| {
            router.route(path, get(move || async move { file(media_type, contents) }))
        })
}

fn file(media_type: &'static str, contents: &'static str) -> Response {
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, "no-cache"),
    ];
    (headers, contents).into_response()
}

//! The code flow for native programs (RFC 8252): the provider sends the browser back to a port on loopback.

use std::process::Stdio;
use std::time::Duration;

use axum::Router;
use axum::extract::Query;
use axum::http::StatusCode;
use muster_client::oidc::flow::{Flow, PERSON_WAIT, TOO_LATE, random};
use muster_client::oidc::remote::redirect_address;
use muster_types::access::SignOn;
use reqwest::Url;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

/// Where the browser returns to, unless the provider has a `redirect_url`.
const REDIRECT: &str = "http://127.0.0.1/callback";

/// How long the browser gets to take its last page. It may keep unused connections open.
const PAGE_WAIT: Duration = Duration::from_millis(500);

pub async fn tokens(flow: &Flow<'_>) -> Result<SignOn, String> {
    let (listener, redirect) =
        listen(flow.offer.redirect_url.as_deref().unwrap_or(REDIRECT)).await?;
    let (state, nonce) = (random(), random());
    let page = flow.page(&redirect, &state, &nonce)?;
    eprintln!("Log in in a browser on this host. If it has none, log in with --device.\n  {page}");
    open(&page);

    let returned = returned(listener, state).await.ok_or(TOO_LATE)?;
    flow.finish(&returned, &redirect, &nonce).await
}

/// Listens for the browser, and returns the URL that leads there.
async fn listen(redirect: &str) -> Result<(TcpListener, String), String> {
    let (mut url, address) = redirect_address(redirect)?;
    let failed = |error: std::io::Error| {
        format!("cannot listen on {address}: {error}; end other logins, or give --device")
    };
    let listener = TcpListener::bind(address).await.map_err(failed)?;
    let port = listener.local_addr().map_err(failed)?.port();
    // A URL with a port stays as it is written, because providers compare the text.
    let has_changed = address.port() == 0 && url.set_port(Some(port)).is_ok();
    Ok((
        listener,
        if has_changed {
            url.into()
        } else {
            redirect.to_owned()
        },
    ))
}

/// Starts a browser, if there is one.
fn open(page: &Url) {
    let set = |name| std::env::var_os(name).filter(|it| !it.is_empty());
    let desktop = set("DISPLAY")
        .or_else(|| set("WAYLAND_DISPLAY"))
        .map(|_| "xdg-open".into());
    if let Some(program) = set("BROWSER").or(desktop) {
        let mut browser = tokio::process::Command::new(program);
        browser
            .arg(page.as_str())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        // If this fails, the person opens the printed URL.
        let _ = browser.process_group(0).spawn();
    }
}

/// The query with which the browser returns. Requests without the `state` of this login change nothing.
async fn returned(listener: TcpListener, state: String) -> Option<Value> {
    let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
    let page = move |Query(query): Query<Value>| async move {
        match query["state"] == state && sender.try_send(query).is_ok() {
            true => (
                StatusCode::OK,
                "You can close this page. The terminal shows whether you are logged in.\n",
            ),
            false => (
                StatusCode::BAD_REQUEST,
                "This page belongs to another login. Open the URL that the terminal shows.\n",
            ),
        }
    };
    let stop = CancellationToken::new();
    let server = axum::serve(listener, Router::new().fallback(page))
        .with_graceful_shutdown(stop.clone().cancelled_owned());
    let server = tokio::spawn(server.into_future());
    let query = timeout(PERSON_WAIT, receiver.recv()).await;
    stop.cancel();
    let _ = timeout(PAGE_WAIT, server).await;
    query.ok()?
}

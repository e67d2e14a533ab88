//! The files of machines on the TLS port of the API, for secrets. A machine needs its token here, and no user.

use std::net::SocketAddr;

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};

use super::http::{bearer, body_refusal, refusal, refused};
use super::{BootPathTarget, Requester, ResponseSource, Tree, metrics};
use crate::spans::{Protocol, Visit};

/// Linux lets only root use the ports below this one.
const FIRST_USER_PORT: u16 = 1024;

/// The routes that a node serves beside its API.
pub fn router(tree: Tree) -> Router {
    let agents = post(super::agent::answer).with_state(tree.cluster().clone());
    Router::new()
        .route(muster_types::agent::REPORT_PATH, agents)
        .route("/machines/{uuid}/{*path}", get(answer).post(answer))
        .with_state(tree)
}

async fn answer(State(tree): State<Tree>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let target = BootPathTarget::parse(head.uri.path(), head.uri.query());
    let target = target.map(|target| target.with_token(bearer(&head.headers)));
    let peer = head.extensions.get::<ConnectInfo<SocketAddr>>();
    let (Some(target @ BootPathTarget::File { .. }), Some(peer)) = (target, peer) else {
        return nothing();
    };
    let client = Requester {
        virtual_ip: None,
        address: peer.ip().to_canonical(),
        is_root: peer.port() < FIRST_USER_PORT,
        uefi_http: false,
        visit: Visit::now(Protocol::Https),
    };
    let response = match body_refusal(body).await {
        Some(refusal) => refusal,
        None => file(&tree, &target, client).await,
    };
    metrics::answered(
        target.kind(),
        response.status().as_u16(),
        client.visit.began.elapsed(),
    );
    response
}

async fn file(tree: &Tree, target: &BootPathTarget, client: Requester) -> Response {
    let content = match tree.find(target, client).await {
        Ok(content) => content,
        Err(problem) => return refused(&problem),
    };
    let ResponseSource::Text(text) = content.source else {
        return nothing();
    };
    if let Some(fact) = content.fact {
        fact.sent();
    }
    let headers = [
        (header::CONTENT_TYPE, content.media),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, text).into_response()
}

fn nothing() -> Response {
    refusal(
        StatusCode::NOT_FOUND,
        "a machine can read only its files here: /machines/UUID/t/TOKEN/PATH",
    )
}

//! Lets an upload continue after its token has expired. An upload consists of several requests, and may take longer
//! than the token is valid.
//!
//! For each upload the cluster stores a second token, which is valid only for that file. It is derived from the
//! first one, so the client does not need to receive it. It has the same permissions, and is revoked with the first.

use axum::extract::{FromRequestParts as _, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use futures::future::join_all;
use muster_raft::{NodeStatus, UPLOAD_KEPT, room_for_artifacts};
use muster_site::node::Question;
use muster_storage::Command;
use muster_storage::model::{Sha256, Token};
use muster_types::uploads::{self as api, Announcement, File};
use muster_types::{Code, Problem};
use sha2::Digest as _;

use super::artifacts::check_upload;
use super::uploads::metadata;
use crate::access::{Access, Credential};
use crate::rest::DONE;
use crate::rest::accounts::tokens::token_of;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::{AuthenticatedCaller, Caller, write};
use crate::{App, SharedApp, auth};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::ANNOUNCE_UPLOADS, announce);
}

/// The stored hash of a token that is valid for one file.
fn hash(token: Sha256, path: &str) -> Sha256 {
    let hash = sha2::Sha256::new().chain_update(b"upload ");
    let hash = hash.chain_update(token.0).chain_update(path);
    Sha256(hash.finalize().into())
}

/// The token by which a request may continue an upload that began with this one.
pub async fn upload_token(app: &App, parts: &mut Parts, token: Sha256) -> Option<Sha256> {
    Some(hash(token, &file(app, parts).await?))
}

/// The caller for the write that ends an upload: with the token of the upload, if its own has expired meanwhile.
pub fn continued(app: &App, mut caller: Caller, path: &str) -> Caller {
    if let Credential::Token(own) = caller.access.credential
        && token_of(app, &caller.access).is_none()
        && let Some(sender) = auth::by_token(app, hash(own, path), &caller.access.origin)
    {
        caller.access = Access(sender.into());
    }
    caller
}

/// The file of a request, if the request belongs to an upload.
async fn file(app: &App, parts: &mut Parts) -> Option<String> {
    let path = parts.uri.path().strip_prefix(muster_types::routes::ROOT)?;
    if path == "/uploads" && parts.method == Method::POST {
        return metadata(&parts.headers, "path").ok();
    }
    if !path.starts_with("/uploads/") && !path.starts_with("/artifacts/") {
        return None;
    }
    let uploads = path.starts_with("/uploads/");
    let KeyInPath(key) = KeyInPath::from_request_parts(parts, &()).await.ok()?;
    match uploads {
        true => app.cluster.upload_path(key.parse().ok()?),
        false => {
            let uploads = [Method::GET, Method::HEAD, Method::PUT].contains(&parts.method);
            uploads.then_some(key)
        }
    }
}

/// Lets uploads of these files continue after the current token of the caller expires.
pub async fn keep_going<'a>(
    app: &App,
    caller: &Caller,
    paths: impl IntoIterator<Item = &'a str>,
) -> Result<(), Problem> {
    let now = app.cluster.now();
    let until = now.plus_secs(UPLOAD_KEPT.as_secs());
    // A token that is valid for longer needs no second one.
    let own =
        token_of(app, &caller.access).filter(|it| it.expires_at < until && it.parent.is_none());
    let Some(own) = own else {
        return Ok(());
    };
    let tokens: Vec<Command> = app.cluster.read(|state| {
        let hashes = paths.into_iter().map(|path| hash(own.hash, path));
        let lacking = hashes.filter(|hash| {
            state
                .token(hash, now.plus_secs(UPLOAD_KEPT.as_secs() / 2))
                .is_none()
        });
        lacking
            .map(|hash| {
                Command::AddToken(Token {
                    hash,
                    expires_at: until,
                    parent: Some(own.hash),
                    ..own.clone()
                })
            })
            .collect()
    });
    if !tokens.is_empty() {
        write(
            app,
            caller.clone().without_key(),
            None,
            Command::Many(tokens),
        )
        .await?;
    }
    Ok(())
}

/// Announces files to upload. Refuses those that cannot be taken, before the first byte is sent.
async fn announce(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Announcement>,
) -> Result<StatusCode, Problem> {
    let Announcement { files, everywhere } = body.parse()?;
    if files.len() > Command::MANY_MAX {
        let detail = format!(
            "at most {} files can be announced in one request",
            Command::MANY_MAX
        );
        return Err(Problem::new(Code::TooLarge, detail));
    }
    for file in &files {
        check_upload(&app, &caller, &file.path, file.size)
            .map_err(|problem| problem.inside(&file.path))?;
    }
    if everywhere {
        check_room(&app, &caller, &files).await?;
    }
    let paths = files.iter().map(|file| file.path.as_str());
    keep_going(&app, &caller, paths).await?;
    Ok(DONE)
}

/// Names each node that has too little room. A node that does not answer fetches the files later, if it can.
async fn check_room(app: &App, caller: &Caller, files: &[File]) -> Result<(), Problem> {
    let nodes = app.cluster.status().nodes;
    let live: Vec<_> = nodes
        .iter()
        .filter(|node| node.live && !node.witness)
        .collect();
    let rooms = join_all(live.iter().map(|node| room(app, node))).await;
    let mut full = Vec::new();
    for (node, room) in live.iter().zip(rooms) {
        let is_here = node.id == app.cluster.node_id();
        let lacking = files.iter().map(|file| {
            let begun = app.cluster.interrupted_upload(|it| {
                is_here && it.path == file.path && it.actor == caller.access.actor.0
            });
            file.size
                .saturating_sub(begun.map_or(0, |(_, length)| length))
        });
        let needed = lacking.fold(0, u64::saturating_add);
        if let Some(room) = room.filter(|room| *room < needed) {
            let (name, needed, room) = (&node.name, needed.div_ceil(1 << 20), room >> 20);
            full.push(format!(
                "node `{name}` needs {needed} MiB, but has room for {room} MiB"
            ));
        }
    }
    if full.is_empty() {
        return Ok(());
    }
    let advice = "make room on the disk of the data directory, or remove media or artifacts";
    Err(Problem::new(
        Code::NoSpace,
        format!("{}; {advice}", full.join("; ")),
    ))
}

async fn room(app: &App, node: &NodeStatus) -> Option<u64> {
    let question = Question::Facts {
        probe: false,
        forwarders: false,
    };
    let facts = app.node.ask(node.id, question).await.ok()?;
    facts["host"]["disk"]["free"]
        .as_u64()
        .map(room_for_artifacts)
}

//! Lets an upload continue after its token has expired. An upload consists of several requests, and may take longer
//! than the token is valid.
//!
//! For each upload the cluster stores a second token, which is valid only for that file. It is derived from the
//! first one, so the client does not need to receive it. It ends when the tokens of the user are revoked, and when
//! the user is deleted.

use axum::Extension;
use axum::extract::{FromRequestParts as _, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use futures::future::join_all;
use muster_raft::{NodeStatus, UPLOAD_KEPT, room_for_artifacts};
use muster_storage::model::{Sha256, Token};
use muster_storage::{Actor, Command};
use schemars::JsonSchema;
use serde::Deserialize;
use sha2::Digest as _;

use super::DONE;
use super::body::Document;
use super::extract::{Key, On};
use super::uploads::metadata;
use super::write::{Caller, write};
use crate::auth::{self, Bearer};
use crate::node::Question;
use crate::problem::Problem;
use crate::{App, Shared, input};

/// The stored hash of a token that is valid for one file.
fn hash(Bearer(token): Bearer, path: &str) -> Sha256 {
    let hash = sha2::Sha256::new().chain_update(b"upload ");
    let hash = hash.chain_update(token.0).chain_update(path);
    Sha256(hash.finalize().into())
}

/// The user who continues an upload with an expired token.
pub async fn goes_on(app: &App, parts: &mut Parts, bearer: Bearer) -> Option<Actor> {
    let path = file(app, parts).await?;
    auth::user_by(app, hash(bearer, &path)).await
}

/// The file of a request, if the request belongs to an upload.
async fn file(app: &App, parts: &mut Parts) -> Option<String> {
    let path = parts.uri.path().strip_prefix(super::routes::ROOT)?;
    if path == "/uploads" && parts.method == Method::POST {
        return metadata(&parts.headers, "path").ok();
    }
    if !path.starts_with("/uploads/") && !path.starts_with("/artifacts/") {
        return None;
    }
    let uploads = path.starts_with("/uploads/");
    let Key(key) = Key::from_request_parts(parts, &()).await.ok()?;
    match uploads {
        true => app.cluster.upload_path(key.parse().ok()?),
        false => {
            let uploads = [Method::GET, Method::HEAD, Method::PUT].contains(&parts.method);
            Some(key).filter(|_| uploads)
        }
    }
}

/// Lets uploads of these files continue after the current token of the caller expires.
pub async fn keep_going<'a>(
    app: &App,
    caller: &Caller,
    bearer: Option<Bearer>,
    paths: impl IntoIterator<Item = &'a str>,
) -> Result<(), Problem> {
    let now = app.cluster.now();
    let until = now.plus_secs(UPLOAD_KEPT.as_secs());
    let Some(bearer) = bearer else {
        return Ok(());
    };
    // A token that is valid for longer needs no second one.
    let ends = |state: &muster_storage::State| state.token(&bearer.0, now).map(|it| it.expires_at);
    if app.cluster.read(ends).is_none_or(|ends| ends >= until) {
        return Ok(());
    }
    let tokens = paths.into_iter().map(|path| {
        Command::AddToken(Token {
            hash: hash(bearer, path),
            user: caller.actor.0.clone(),
            expires_at: until,
        })
    });
    let tokens = Command::Many(tokens.collect());
    write(app, caller.clone().without_key(), None, tokens).await?;
    Ok(())
}

/// Uploads that will follow.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Announced {
    /// The files.
    files: Vec<File>,
    /// Refuse them unless each live node has room for all of them.
    #[serde(default)]
    everywhere: bool,
}

/// A file to upload.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct File {
    /// The path of its artifact.
    path: String,
    /// Its length in bytes.
    size: u64,
}

/// Announces files to upload. Refuses those that cannot be taken, before the first byte is sent.
pub async fn announce(
    State(app): State<Shared>,
    On(caller): On,
    bearer: Option<Extension<Bearer>>,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let Announced { files, everywhere } = input::parse(body.into())?;
    if files.len() > Command::MANY_MAX {
        let detail = format!(
            "at most {} files can be announced in one request",
            Command::MANY_MAX
        );
        return Err(Problem::new("too_large", detail));
    }
    app.cluster.read(|state| {
        files.iter().try_for_each(|file| {
            let taken = state.check_artifact(&file.path, file.size);
            taken.map_err(|error| Problem::from(error).inside(&file.path))
        })
    })?;
    if everywhere {
        check_room(&app, &caller, &files).await?;
    }
    let bearer = bearer.map(|Extension(bearer)| bearer);
    let paths = files.iter().map(|file| file.path.as_str());
    keep_going(&app, &caller, bearer, paths).await?;
    Ok(DONE)
}

/// Names each node that has too little room. A node that does not answer fetches the files later, if it can.
async fn check_room(app: &App, caller: &Caller, files: &[File]) -> Result<(), Problem> {
    let nodes = app.cluster.status().nodes;
    let live: Vec<_> = nodes.iter().filter(|node| node.live).collect();
    let rooms = join_all(live.iter().map(|node| room(app, node))).await;
    let mut full = Vec::new();
    for (node, room) in live.iter().zip(rooms) {
        let is_here = node.id == app.cluster.node_id();
        let lacking = files.iter().map(|file| {
            let begun = app.cluster.interrupted_upload(|it| {
                is_here && it.path == file.path && it.actor == caller.actor.0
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
        "no_space",
        format!("{}; {advice}", full.join("; ")),
    ))
}

async fn room(app: &App, node: &NodeStatus) -> Option<u64> {
    let facts = app
        .node
        .ask(node.id, Question::Facts { probe: false })
        .await
        .ok()?;
    let disk = &facts["host"]["disk"];
    Some(room_for_artifacts(
        disk["size"].as_u64()?,
        disk["free"].as_u64()?,
    ))
}

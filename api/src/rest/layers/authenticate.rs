//! Lets only requests pass whose sender is known, and records sign-ons and refusals.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use muster_storage::Actor;
use muster_storage::access::{ADMIN, Permissions};
use muster_storage::journal::{Act, ActEnding, Origin, Proof};
use muster_storage::model::Sha256;
use muster_types::routes::{DRY_RUN, ROOT};
use muster_types::{Problem, bearer};

use super::{Knowledge, is_read};
use crate::access::{Access, Credential, Sender};
use crate::auth::{self, Claim, Peer, by_token};
use crate::rest::files::announced::upload_token;
use crate::server::{PeerProcess, client_address};
use crate::{App, SharedApp, audit};

/// Adds the [`Access`] to a request, or refuses it.
pub async fn authenticate(
    State(app): State<SharedApp>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let (mut parts, body) = request.into_parts();
    let (sender, knowledge) = identify(&app, &mut parts).await?;
    let access = Access(Arc::new(sender));
    let (method, uri) = (parts.method.clone(), parts.uri.clone());
    parts.extensions.insert(access.clone());
    parts.extensions.insert(knowledge);
    let mut response = next.run(Request::from_parts(parts, body)).await;
    if let Some(problem) = response.extensions().get::<Problem>()
        && (problem.status == StatusCode::FORBIDDEN || writes(&method, uri.path()))
    {
        audit::refusal(&app, &access, problem, &method, without_token(uri.path()));
    }
    if is_read(&method) {
        knowledge.mark(&mut response);
    }
    Ok(response)
}

/// Somebody may send a token in place of its id. It must not get into the record.
fn without_token(path: &str) -> &str {
    match path.split_once(bearer::TOKEN_PREFIX) {
        Some((before, _)) if before.ends_with("/tokens/") => before,
        _ => path,
    }
}

fn writes(method: &Method, path: &str) -> bool {
    let only_shows = |path: &str| {
        path.starts_with(DRY_RUN)
            || method == Method::POST
                && (matches!(
                    path,
                    "/apply/preview" | "/dhcp/compare" | "/setup/site-file"
                ) || path.ends_with("/render"))
    };
    !method.is_safe() && !path.strip_prefix(ROOT).is_none_or(only_shows)
}

async fn identify(app: &App, parts: &mut Parts) -> Result<(Sender, Knowledge), Problem> {
    let origin = Origin {
        node: app.cluster.node_name().to_owned(),
        address: app
            .cluster
            .read(|state| client_address(state, &parts.headers, &parts.extensions)),
        ..Origin::default()
    };
    let credentials = parts.headers.get(header::AUTHORIZATION);
    let claim = Claim::read(parts.extensions.get::<Peer>().copied(), credentials).inspect_err(
        |problem| {
            // That is how a client tests the connection before it sends credentials.
            if credentials.is_some() || parts.uri.path().strip_prefix(ROOT) != Some("/whoami") {
                note_failure(app, None, &origin, problem);
            }
        },
    )?;
    // This comes first, so that credentials and permissions are as new as the data.
    let knowledge = Knowledge::get(app, parts, matches!(claim, Claim::Root { .. })).await?;
    let sender = match claim {
        Claim::Root { uid } => as_root(app, parts, uid, origin).await,
        Claim::Token(hash) => match by_token(app, hash, &origin) {
            Some(sender) => sender,
            // The rare ways are boxed, so that the future of every request stays small.
            None => Box::pin(by_unknown_token(app, parts, hash, &origin)).await?,
        },
        Claim::Password { name, password } => {
            Box::pin(by_password(app, &name, &password, origin, knowledge)).await?
        }
    };
    Ok((sender, knowledge))
}

async fn as_root(app: &App, parts: &Parts, uid: u32, origin: Origin) -> Sender {
    let pid = parts.extensions.get::<PeerProcess>().map(|it| it.0);
    let login = Some(app.auth.logins.behind(uid, pid, &parts.headers).await);
    Sender {
        actor: Actor(ADMIN.to_owned()),
        origin: Origin {
            proof: Proof::Socket,
            login,
            ..origin
        },
        credential: Credential::Socket,
        permissions: Permissions::of_root(),
    }
}

/// The token may be new on another node, or have expired during an upload.
async fn by_unknown_token(
    app: &App,
    parts: &mut Parts,
    hash: Sha256,
    origin: &Origin,
) -> Result<Sender, Problem> {
    let of_upload = upload_token(app, parts, hash).await;
    auth::confirm(app).await?;
    let sender = [hash]
        .into_iter()
        .chain(of_upload)
        .find_map(|hash| by_token(app, hash, origin));
    if let Some(sender) = sender {
        return Ok(sender);
    }
    let (problem, former) = (auth::unknown_token(), auth::former_token(app, hash).await);
    let (token, user) = former.unzip();
    let origin = Origin {
        token,
        ..origin.clone()
    };
    note_failure(app, user.as_deref(), &origin, &problem);
    Err(problem)
}

async fn by_password(
    app: &App,
    name: &str,
    password: &str,
    origin: Origin,
    knowledge: Knowledge,
) -> Result<Sender, Problem> {
    let hash = auth::check_password(app, name, password, origin.address)
        .await
        .inspect_err(|problem| {
            // Any other name may be a password that was typed into the wrong field.
            let is_user = app.cluster.read(|state| state.user(name).is_some());
            note_failure(app, is_user.then_some(name), &origin, problem);
        })?;
    let permissions = app.cluster.read(|state| {
        state.user(name).filter(|it| it.password_hash == hash)?;
        Permissions::of_user(state, name)
    });
    let sender = Sender {
        actor: Actor(name.to_owned()),
        origin: Origin {
            proof: Proof::Password,
            ..origin
        },
        credential: Credential::Password(hash),
        permissions: permissions.ok_or(muster_storage::Rejection::Revoked)?,
    };
    record_sign_on(app, &sender, knowledge).await;
    Ok(sender)
}

/// Without a quorum it is recorded later, so that people can still look at a cluster in trouble.
async fn record_sign_on(app: &App, sender: &Sender, knowledge: Knowledge) {
    let (name, from) = (&sender.actor.0, sender.origin.address);
    if app.auth.sign_ons.is_recorded(name, from) {
        return;
    }
    let act = sender.act("signed_on", "user", name);
    if !knowledge.is_current || audit::record(app, act.clone()).await.is_err() {
        audit::gather(app, act);
    }
    app.auth.sign_ons.note(name, from);
}

fn note_failure(app: &App, user: Option<&str>, origin: &Origin, problem: &Problem) {
    let actor = Actor(user.unwrap_or(audit::ANONYMOUS).to_owned());
    let act = Act::new(
        actor,
        Some(origin.clone()),
        "signed_on",
        "user",
        user.unwrap_or_default(),
    );
    audit::gather(
        app,
        Act {
            outcome: ActEnding::Refused,
            detail: match &origin.token {
                Some(id) => {
                    format!("token {id} has expired or was revoked, or its user is disabled")
                }
                None => problem.detail.clone(),
            },
            ..act
        },
    );
}

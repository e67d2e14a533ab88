//! The routes that all kinds of objects have in common.

pub mod patch;
pub mod search;

use axum::extract::State;
use axum::http::{StatusCode, header};
use muster_input::Draft;
use muster_site::prepare::{Warning, warnings_for};
use muster_site::view::{self, Checks};
use muster_site::{prepare, visible};
use muster_storage::access::Permissions;
use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind};
use muster_storage::{Command, Effect, Revision};
use muster_types::objects::{self as api, Item, ObjectBody};
use muster_types::query::Force;
use muster_types::writes;
use muster_types::{Code, Problem};
use serde_json::Value;
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::DONE;
use super::lookup::{self, name, there};
use super::request::body::Document;
use super::request::extract::{KeyInPath, created, location};
use super::write::conditions::{Conditions, etag};
use super::write::settle::{Settled, admitted, settle};
use super::write::trial::{self, WriteTrialReport};
use super::write::{ATTEMPTS, AuthenticatedCaller, Caller, busy, guesses, permit, write};
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::Forced;
use crate::rest::request::extract::KindInPath;
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::CREATE_OBJECT, create);
    handlers.on(&api::GET_OBJECT, get_one);
    handlers.on(&api::PUT_OBJECT, put);
    handlers.on(&api::PATCH_OBJECT, patch::patch);
    handlers.on(&api::PATCH_USER, patch::patch);
    handlers.on(&api::DELETE_OBJECT, delete);
}

/// What the answer to a write contains besides the object.
#[derive(Default)]
pub struct Told {
    report: Option<WriteTrialReport>,
    warnings: Vec<Warning>,
}

impl Told {
    fn add_to(&self, body: &mut Value) {
        let told = writes::Told {
            warnings: Some(prepare::told(&self.warnings)).filter(|it| !it.is_empty()),
            trial: self.report.as_ref().map(WriteTrialReport::trial),
        };
        view::add(body, &told);
    }
}

/// The object as an answer.
pub async fn show(
    permissions: &Permissions,
    app: &App,
    kind: ObjectKind,
    key: &str,
    status: StatusCode,
    told: &Told,
) -> Result<Encoded<Item>, Problem> {
    let checks = Checks::of(&app.cluster, kind);
    let placement = view::placement(&app.cluster, kind);
    let (said, mut body, record) = app.cluster.read(|state| {
        let record = there(permissions, state, kind, key)?;
        let said = view::object(state, &checks, record);
        let body = view::placed(state, said.clone(), &record.object, &placement);
        Ok::<_, Problem>((said, body, Arc::clone(record)))
    })?;
    let name = record.object.key();
    if kind == ObjectKind::Machine {
        let problems = match &told.report {
            Some(report) => report.problems_of(&name),
            None => trial::problems_of(app, &name).await,
        };
        view::add_problems(&mut body, problems);
    }
    // An ETag of all fields would tell whether a guess of a hidden one is right.
    let (said, mut body) = app.cluster.read(|state| {
        let [said, body] =
            [said, body].map(|it| visible::object(permissions, state, &record.object, it));
        said.zip(body)
            .ok_or_else(|| lookup::not_found(permissions, state, kind, key))
    })?;
    let headers = [(header::ETAG, etag(record.revision, &said, &body))];
    told.add_to(&mut body);
    let location = (status == StatusCode::CREATED).then(|| location(&[kind.plural(), &name]));
    Ok(Encoded::new((status, headers, location, axum::Json(body))))
}

/// Answers GET of one object.
async fn get_one(
    State(app): State<SharedApp>,
    KindInPath(kind): KindInPath,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Encoded<Item>, Problem> {
    show(
        &access.permissions,
        &app,
        kind,
        &key,
        StatusCode::OK,
        &Told::default(),
    )
    .await
}

async fn create(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KindInPath(kind): KindInPath,
    Forced(force): Forced,
    Document { node: body, .. }: Document<ObjectBody>,
) -> Result<Encoded<Item>, Problem> {
    // A new object does not depend on anything that was read.
    let mut draft = Draft::new(Some(kind), body)?;
    draft.read_at = None;
    let (permissions, mode) = (caller.permissions(), PutMode::Create);
    let key = draft.key().unwrap_or_default().to_owned();
    let draft = admitted(&app, permissions, &key, draft, mode).await?;
    let settled = settle(&app, permissions, draft, mode, force)?;
    let report = trial::before_write(&app, permissions, settled.objects(), &[], force).await?;
    caller.tried(report.as_ref());
    let written = put_object(&app, caller.clone(), None, settled).await?;
    written
        .show(permissions, &app, StatusCode::CREATED, report)
        .await
}

async fn put(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KindInPath(kind): KindInPath,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    conditions: Conditions,
    Document { node: body, .. }: Document<ObjectBody>,
) -> Result<Encoded<Item>, Problem> {
    let mut draft = Draft::new(Some(kind), body)?;
    let known = name(caller.permissions(), &app, kind, &key);
    // An address in the path may be the name of a new machine, unless the machine that has it was sent.
    let key = match key.parse::<Ipv4Addr>() {
        Ok(_) if draft.key() != Some(&known) => key,
        _ => known,
    };
    let (meant, mode) = (conditions.revision, conditions.mode());
    if guesses::spoil(&app, &caller, &key, &mut draft) && !caller.repeats(&app) {
        let (on_copy, mut spoiled) = (caller.on_copy(), draft.clone());
        guesses::spoil(&app, &on_copy, &key, &mut spoiled);
        Box::pin(put_draft(&app, on_copy, &key, spoiled, meant, mode, force)).await?;
    }
    put_draft(&app, caller, &key, draft, meant, mode, force).await
}

/// Writes a whole object as PUT does, and answers with it. `meant` is the revision that the stored one must have.
pub async fn put_draft(
    app: &App,
    caller: Caller,
    key: &str,
    mut draft: Draft,
    meant: Option<Revision>,
    mode: PutMode,
    force: Force,
) -> Result<Encoded<Item>, Problem> {
    let permissions = caller.permissions();
    draft.read_at = draft.read_at.filter(|_| !caller.repeats(app));
    // Hashing takes long, so do it once and not for each attempt.
    let draft = admitted(app, permissions, key, draft.with_key(key)?, mode).await?;
    // Secrets that are put back belong to the revision that was read.
    let prepare = || {
        let mut draft = draft.clone();
        let kept = app.cluster.read(|state| draft.keep_newer_fields(state));
        let settled = settle(app, permissions, draft, mode, force);
        std::future::ready(settled.map(|it| Settled {
            read: kept.or(it.read),
            ..it
        }))
    };
    let (written, report) = put_over(app, &caller, meant, force, prepare).await?;
    written
        .show(permissions, app, created(written.new), report)
        .await
}

/// Writes the object that `prepare` builds from the stored one, on the condition that the stored one has not
/// changed. If others change it meanwhile, tries again, unless the client itself named a revision. Also returns the
/// effect on machines.
pub async fn put_over<F: Future<Output = Result<Settled, Problem>>>(
    app: &App,
    caller: &Caller,
    meant: Option<Revision>,
    force: Force,
    prepare: impl Fn() -> F,
) -> Result<(WrittenObject, Option<WriteTrialReport>), Problem> {
    for _ in 0..ATTEMPTS {
        let settled = prepare().await?;
        let read = settled.read;
        let report =
            trial::before_write(app, caller.permissions(), settled.objects(), &[], force).await?;
        caller.tried(report.as_ref());
        match put_object(app, caller.clone(), meant.or(read), settled).await {
            Err(problem) if problem.code == Code::Stale && meant.is_none() => {}
            result => return Ok((result?, report)),
        }
    }
    Err(busy())
}

/// Answers DELETE of one object.
async fn delete(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KindInPath(kind): KindInPath,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let permissions = caller.permissions();
    let key = name(permissions, &app, kind, &key);
    let command = Command::Delete {
        kind,
        key: key.clone(),
    };
    if !caller.repeats(&app) {
        permit::command(&app, permissions, &command)?;
        let deleted = [(kind, key)];
        let report = trial::before_write(&app, permissions, &[], &deleted, force).await?;
        caller.tried(report.as_ref());
        // Only the answer of a dry run has a body that can say it.
        if caller.dry_run.is_some() {
            caller.hurts(&app, &[], &deleted).await;
        }
    }
    write(&app, caller, conditions.revision, command).await?;
    Ok(DONE)
}

/// An object that was written.
pub struct WrittenObject {
    object: Object,
    /// The revision of the write.
    revision: Revision,
    /// Whether it was created.
    new: bool,
    /// Whom the write has hurt.
    hurts: Vec<Warning>,
}

impl WrittenObject {
    /// The answer: the object as it is now. If somebody has deleted it since, the object as it was written.
    pub async fn show(
        &self,
        permissions: &Permissions,
        app: &App,
        status: StatusCode,
        report: Option<WriteTrialReport>,
    ) -> Result<Encoded<Item>, Problem> {
        let (kind, key) = (self.object.kind(), self.object.key());
        let of_object = app
            .cluster
            .read(|state| warnings_for(permissions, state, [&self.object]));
        let warnings = [self.hurts.clone(), of_object].concat();
        let told = Told { report, warnings };
        match show(permissions, app, kind, &key, status, &told).await {
            Err(problem) if problem.code == Code::NotFound => {
                let mut body = app.cluster.read(|state| {
                    let written = view::written(state, &self.object, self.revision);
                    visible::object(permissions, state, &self.object, written).unwrap_or_default()
                });
                let headers = [(header::ETAG, etag(self.revision, &body, &body))];
                told.add_to(&mut body);
                Ok(Encoded::new((status, headers, axum::Json(body))))
            }
            shown => shown,
        }
    }
}

/// Writes one object.
async fn put_object(
    app: &App,
    caller: Caller,
    if_match: Option<Revision>,
    settled: Settled,
) -> Result<WrittenObject, Problem> {
    let hurts = caller.hurts(app, settled.objects(), &[]).await;
    let Settled {
        object,
        mode,
        before,
        ..
    } = settled;
    let written = object.clone();
    let outcome = if before.is_empty() {
        write(app, caller, if_match, Command::Put { object, mode }).await?
    } else {
        let expect = if_match.map(|revision| Command::Expect {
            kind: object.kind(),
            key: object.key(),
            revision,
        });
        let put = Command::Put { object, mode };
        let all = expect.into_iter().chain(before).chain([put]).collect();
        write(app, caller, None, Command::Many(all)).await?
    };
    let created = |effect: &Effect| matches!(effect, Effect::Stored { created: true, .. });
    let new = match &outcome.result {
        Ok(Effect::Many(effects)) => effects.last().is_some_and(created),
        Ok(effect) => created(effect),
        Err(_) => false,
    };
    Ok(WrittenObject {
        object: written,
        revision: outcome.revision,
        new,
        hurts,
    })
}

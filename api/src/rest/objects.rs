//! The routes that all kinds of objects have in common.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind, Record};
use muster_storage::{Command, Effect, Revision};
use serde_json::Value;
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::body::Document;
use super::conditions::{Conditions, etag, unchanged_since};
use super::extract::{Key, On, Params, created, location};
use super::trial::{self, Force, Report};
use super::users::hashed;
use super::write::{Caller, write};
use super::{DONE, named, patch, search};
use crate::input::{self, Digests, Draft, Warning, warnings};
use crate::problem::Problem;
use crate::query::Resource;
use crate::view::Checks;
use crate::{App, Shared, param_schemas, view};

/// How often a write is tried that depends on the stored object, while others change that object.
pub const ATTEMPTS: usize = 8;

/// List, create, get, put, patch, delete. `key` is `/{*key}` if keys may contain slashes. With `/{key}` the path
/// may continue after the key.
pub fn router(kind: ObjectKind, key: &str) -> Router<Shared> {
    Router::new()
        .route("/", search::route(Resource::Objects(kind)).post(create))
        .route(
            key,
            get(get_one).put(put).patch(patch::patch).delete(delete),
        )
}

/// An object by key. A machine also by UUID, MAC or address.
pub fn find<'a>(
    state: &'a muster_storage::State,
    kind: ObjectKind,
    key: &str,
) -> Option<&'a Arc<Record<Object>>> {
    match kind {
        ObjectKind::Machine => named::record(state, key),
        _ => state.object(kind, key),
    }
}

/// As [`find`], but a missing object is a problem.
pub fn there<'a>(
    state: &'a muster_storage::State,
    kind: ObjectKind,
    key: &str,
) -> Result<&'a Arc<Record<Object>>, Problem> {
    find(state, kind, key).ok_or_else(|| named::not_found(state, kind, key))
}

/// What the answer to a write contains besides the object.
#[derive(Default)]
pub struct Told {
    report: Option<Report>,
    warnings: Vec<Warning>,
}

impl Told {
    fn add_to(&self, body: &mut Value) {
        if let Some(report) = &self.report {
            body[view::TRIAL] = report.to_value();
        }
        if !self.warnings.is_empty() {
            body[view::WARNINGS] = input::told(&self.warnings);
        }
    }
}

/// The object as an answer.
pub async fn show(
    app: &App,
    kind: ObjectKind,
    key: &str,
    status: StatusCode,
    told: &Told,
) -> Result<Response, Problem> {
    let checks = Checks::of(&app.cluster, kind);
    let placement = view::placement(&app.cluster, kind);
    let (said, mut body, revision, name) = app.cluster.read(|state| {
        let record = there(state, kind, key)?;
        let said = view::object(state, &checks, record);
        let body = view::placed(state, said.clone(), &record.object, &placement);
        Ok::<_, Problem>((said, body, record.revision, record.object.key()))
    })?;
    if kind == ObjectKind::Machine {
        let problems = match &told.report {
            Some(report) => report.problems_of(&name),
            None => trial::problems_of(app, &name).await,
        };
        view::add_problems(&mut body, problems);
    }
    let headers = [(header::ETAG, etag(app, revision, &said, &body))];
    told.add_to(&mut body);
    let location = (status == StatusCode::CREATED).then(|| location(&[kind.plural(), &name]));
    Ok((status, headers, location, axum::Json(body)).into_response())
}

/// Answers GET of one object.
pub async fn get_one(
    State(app): State<Shared>,
    Extension(kind): Extension<ObjectKind>,
    Key(key): Key,
) -> Result<Response, Problem> {
    show(&app, kind, &key, StatusCode::OK, &Told::default()).await
}

async fn create(
    State(app): State<Shared>,
    On(caller): On,
    Extension(kind): Extension<ObjectKind>,
    Params(force): Params<Force>,
    Document(body): Document,
) -> Result<Response, Problem> {
    // A new object does not depend on anything that was read.
    let mut draft = Draft::new(Some(kind), body)?;
    draft.read_at = None;
    let settled = settle(&app, draft.with_password_hashed().await?, force)?;
    let report = trial::before_write(&app, settled.objects(), &[], force).await?;
    caller.tried(report.as_ref());
    let written = put_object(&app, caller, None, settled, PutMode::Create).await?;
    written.show(&app, StatusCode::CREATED, report).await
}

async fn put(
    State(app): State<Shared>,
    On(caller): On,
    Extension(kind): Extension<ObjectKind>,
    Key(key): Key,
    Params(force): Params<Force>,
    conditions: Conditions,
    Document(body): Document,
) -> Result<Response, Problem> {
    let mut draft = Draft::new(Some(kind), body)?;
    draft.read_at = draft.read_at.filter(|_| !caller.repeats(&app));
    let known = name(&app, kind, &key);
    // An address in the path may be the name of a new machine, unless the machine that has it was sent.
    let key = match key.parse::<Ipv4Addr>() {
        Ok(_) if draft.key() != Some(&known) => key,
        _ => known,
    };
    // Hashing takes long, so do it once and not for each attempt.
    let draft = hashed(&app, &key, draft.with_key(&key)?).await?;
    // Secrets that are put back belong to the revision that was read.
    let prepare = || std::future::ready(settle(&app, draft.clone(), force));
    let (meant, mode) = (conditions.revision, conditions.mode());
    let (written, report) = put_over(&app, caller, meant, mode, force, prepare).await?;
    let status = created(written.new);
    written.show(&app, status, report).await
}

/// Writes the object that `prepare` builds from the stored one, on the condition that the stored one has not
/// changed. If others change it meanwhile, tries again, unless the client itself named a revision. Also returns the
/// effect on machines.
pub async fn put_over<F: Future<Output = Result<Settled, Problem>>>(
    app: &App,
    caller: Caller,
    meant: Option<Revision>,
    mode: PutMode,
    force: Force,
    prepare: impl Fn() -> F,
) -> Result<(Written, Option<Report>), Problem> {
    for _ in 0..ATTEMPTS {
        let settled = prepare().await?;
        let read = settled.read;
        let report = trial::before_write(app, settled.objects(), &[], force).await?;
        caller.tried(report.as_ref());
        match put_object(app, caller.clone(), meant.or(read), settled, mode).await {
            Err(problem) if problem.code == "stale" && meant.is_none() => {}
            result => return Ok((result?, report)),
        }
    }
    Err(busy())
}

/// After [`ATTEMPTS`].
pub fn busy() -> Problem {
    Problem::new(
        "conflict",
        "other writes keep changing this object; try again",
    )
}

/// Refuses an artifact whose file would be another one.
pub fn check_file(app: &App, object: &Object) -> Result<(), Problem> {
    let Object::Artifact(new) = object else {
        return Ok(());
    };
    let is_other = |state: &muster_storage::State| {
        let known = state.artifact(&new.path);
        known.is_none_or(|known| (known.sha256, known.size) != (new.sha256, new.size))
    };
    match app.cluster.read(is_other) {
        true => Err(Problem::invalid(
            "sha256",
            format!(
                "the cluster does not have this file; run `muster artifacts upload FILE --path {}`",
                new.path
            ),
        )),
        false => Ok(()),
    }
}

/// Answers DELETE of one object.
pub async fn delete(
    State(app): State<Shared>,
    On(caller): On,
    Extension(kind): Extension<ObjectKind>,
    Key(key): Key,
    Params(force): Params<Force>,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let known = name(&app, kind, &key);
    let deleted = [(kind, known.clone())];
    caller.tried(
        trial::before_write(&app, &[], &deleted, force)
            .await?
            .as_ref(),
    );
    let command = Command::Delete { kind, key: known };
    write(&app, caller, conditions.revision, command).await?;
    Ok(DONE)
}

/// The name of a machine that is given by UUID, MAC or address. Other keys stay as they are.
pub fn name(app: &App, kind: ObjectKind, key: &str) -> String {
    if kind != ObjectKind::Machine {
        return key.to_owned();
    }
    let found = |state: &_| named::record(state, key).map(|record| record.object.key());
    app.cluster.read(found).unwrap_or_else(|| key.to_owned())
}

/// An object that was sent, ready to be proposed.
pub struct Settled {
    pub object: Object,
    /// The revision that it depends on.
    pub read: Option<Revision>,
    /// What must be written before it.
    pub before: Vec<Command>,
}

impl Settled {
    pub fn objects(&self) -> &[Object] {
        std::slice::from_ref(&self.object)
    }
}

/// An object that was written.
pub struct Written {
    object: Object,
    /// The revision of the write.
    revision: Revision,
    /// Whether it was created.
    new: bool,
}

impl Written {
    /// The answer: the object as it is now. If somebody has deleted it since, the object as it was written.
    pub async fn show(
        &self,
        app: &App,
        status: StatusCode,
        report: Option<Report>,
    ) -> Result<Response, Problem> {
        let (kind, key) = (self.object.kind(), self.object.key());
        let warnings = app.cluster.read(|state| warnings(state, [&self.object]));
        let told = Told { report, warnings };
        match show(app, kind, &key, status, &told).await {
            Err(problem) if problem.code == "not_found" => {
                let mut body = app
                    .cluster
                    .read(|state| view::written(state, &self.object, self.revision));
                let headers = [(header::ETAG, etag(app, self.revision, &body, &body))];
                told.add_to(&mut body);
                Ok((status, headers, axum::Json(body)).into_response())
            }
            shown => shown,
        }
    }
}

/// Prepares the object that was sent: checks it as far as possible before it is applied, and encrypts its secrets.
/// It depends on the revision from which secrets were put back, or on the one that the client read.
pub fn settle(app: &App, mut draft: Draft, force: Force) -> Result<Settled, Problem> {
    let read = app.cluster.read(|state| {
        let read = draft.keep_secrets(state);
        draft.settle_machine(|key| state.machine(key).map(|machine| machine.uuid))?;
        Ok::<_, Problem>(read)
    })?;
    let read_at = draft.read_at;
    let mut object = draft.parse()?;
    let unchanged = match read_at {
        Some(_) => unchanged_since(app, &Digests::new(app), read_at, &object)?,
        None => None,
    };
    let objects = std::slice::from_mut(&mut object);
    let before = settle_together(app, objects, force)?;
    Ok(Settled {
        object,
        read: read.or(unchanged),
        before,
    })
}

/// Checks objects that are written together, as far as possible before they are applied, and encrypts their
/// secrets. Returns what must be written before them.
pub fn settle_together(
    app: &App,
    objects: &mut [Object],
    Force { force }: Force,
) -> Result<Vec<Command>, Problem> {
    let (check, affected, sealing) = app.cluster.read(|state| {
        let all = input::unpacked(objects);
        let sealing = input::sealing(state, &all);
        let affected = param_schemas::affected(state, &all);
        (input::check(state, objects), affected, sealing)
    });
    check(objects)?;
    if !force && !affected.is_none() {
        affected.check(app.cluster.keyring().ok().as_ref())?;
    }
    let sealing = sealing?;
    if !sealing.is_needed() {
        return Ok(Vec::new());
    }
    sealing.seal(&app.cluster.keyring()?, objects)
}

/// Writes one object.
async fn put_object(
    app: &App,
    caller: Caller,
    if_match: Option<Revision>,
    settled: Settled,
    mode: PutMode,
) -> Result<Written, Problem> {
    let Settled { object, before, .. } = settled;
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
    Ok(Written {
        object: written,
        revision: outcome.revision,
        new,
    })
}

//! Writes many objects. All are checked first: if one is refused, none is written.

mod expectation;
mod exports;
mod identity;
mod kept_secrets;
mod protected;
mod prune;
mod rehearsal;
mod renames;
mod skipped;
mod steps;

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, header};
use muster_input::read::{Content, InputNode};
use muster_input::{Draft, Repeated};
use muster_site::prepare::{self, Applying, Digests, Warning, warnings_for_many};
use muster_storage::access::Permissions;
use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind, SetName};
use muster_storage::{Command, Effect, Revision};
use muster_types::apply::{self as api, Applied, AppliedObject, Became, Expectation};
use muster_types::fields::PARTIAL;
use muster_types::limits::{BUNDLE_OBJECTS_MAX, DELETIONS_DEFAULT};
use muster_types::query::Force;
use muster_types::values::OpenFields;
use muster_types::writes::{Sides, Told};
use muster_types::{Code, Problem};
use serde_json::Value;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::merged::merged;
use super::problems::{self, Sent};
use super::sets::Set;
use crate::rest::handlers::Handlers;
use crate::rest::handlers::Takes;
use crate::rest::request::body::{Document, word};
use crate::rest::request::extract::Forced;
use crate::rest::request::extract::Params;
use crate::rest::write::conditions::unchanged_since;
use crate::rest::write::dry_run::readable;
use crate::rest::write::settle::{admitted, check_file, settle_comparing};
use crate::rest::write::trial::{self, WriteTrialReport};
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, Caller, busy, permit};
use crate::{App, SharedApp};

use exports::Sources;
use protected::Protection;
use prune::Pruning;
pub use prune::dropped;
use renames::Rename;
use skipped::Skipped;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::APPLY, apply);
    handlers.on(&api::PREVIEW_APPLY, apply);
    handlers.on(&api::APPLY_SET, apply);
}

// Only the apply of a set is admitted with the parameters of a prune.
impl Takes<api::Bundle, api::Skipping> for Params<api::Pruning> {}

/// A request to apply objects.
struct Bundle<'a> {
    app: &'a App,
    caller: Caller,
    set: SetName,
    options: api::Pruning,
    force: Force,
    sources: Sources,
    sent: Vec<Sent>,
}

/// Writes an array of objects, each with its `kind`, in any order.
async fn apply(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Set(set): Set,
    Params(options): Params<api::Pruning>,
    Forced(force): Forced,
    headers: HeaderMap,
    Document { node: body, .. }: Document<api::Bundle>,
) -> Result<Json<Applied>, Problem> {
    let items = match body.content {
        Content::List(items) => items,
        // A site file with one document.
        Content::Map(_) if word(&headers, header::CONTENT_TYPE).ends_with("yaml") => vec![body],
        _ => {
            return Err(Problem::new(
                Code::Invalid,
                "expected an array of objects, each with its `kind`",
            ));
        }
    };
    if options.prune && items.is_empty() {
        let detail = format!(
            "there are no objects, so pruning would delete all of set `{set}`; nothing was done"
        );
        return Err(Problem::new(Code::Invalid, detail));
    }
    let has_many =
        |state: &muster_storage::State| state.all_applied().nth(Command::MANY_MAX).is_some();
    let is_large = items.len() > Command::MANY_MAX || options.prune && app.cluster.read(has_many);
    let sources = Sources::read(&headers)?;
    let shared = app.clone();
    let work =
        async move { read_and_apply(&shared, caller, set, options, force, sources, items).await };
    match is_large {
        true => aside(&app, work).await.map(Json),
        false => work.await.map(Json),
    }
}

/// Does work that takes seconds on a thread of its own, until the client leaves or the node stops.
async fn aside(
    app: &App,
    work: impl Future<Output = Result<Applied, Problem>> + Send + 'static,
) -> Result<Applied, Problem> {
    let _room = app.large_apply.acquire().await;
    let (runtime, ended) = (Handle::current(), app.stopping.child_token());
    let _client = ended.clone().drop_guard();
    let done = spawn_blocking(move || runtime.block_on(ended.run_until_cancelled(work))).await;
    let stopped = "this node is stopping; apply the files again to finish";
    done.map_err(|error| Problem::new(Code::Internal, error.to_string()))?
        .unwrap_or_else(|| Err(Problem::new(Code::Unavailable, stopped)))
}

async fn read_and_apply(
    app: &App,
    caller: Caller,
    set: SetName,
    options: api::Pruning,
    force: Force,
    sources: Sources,
    items: Vec<InputNode>,
) -> Result<Applied, Problem> {
    let mut sent = valid(app, caller.permissions(), &set, options, items).await?;
    let mut drafts = sent.iter().filter_map(|item| item.draft.as_ref().ok());
    let renames = match drafts.any(identity::has_source_id) {
        true => app.read_objects(sent.len(), |state| {
            renames::postpone(caller.permissions(), state, &set, options.prune, &mut sent)
        }),
        false => Vec::new(),
    };
    let guessed = rehearsal::spoil_guesses(app, &caller, &mut sent);
    let needs_rehearsal = !guessed.is_empty() && !caller.repeats(app);
    sent.iter_mut().for_each(Sent::pack_params);
    let mut bundle = Bundle {
        app,
        caller,
        set,
        options,
        force,
        sources,
        sent,
    };
    if needs_rehearsal {
        Box::pin(bundle.rehearse_guesses(&renames, &guessed)).await?;
    }
    let mut answer = bundle.apply_with_retries(&renames).await?;
    renames::finish(&bundle, renames, &mut answer).await;
    Ok(answer)
}

/// Reads the objects of a request.
async fn valid(
    app: &App,
    permissions: &Permissions,
    set: &SetName,
    options: api::Pruning,
    items: Vec<InputNode>,
) -> Result<Vec<Sent>, Problem> {
    if items.len() > BUNDLE_OBJECTS_MAX {
        let detail = format!(
            "at most {BUNDLE_OBJECTS_MAX} objects can be written in one request; split them into several requests"
        );
        return Err(Problem::new(Code::TooLarge, detail));
    }
    let sent = read(app, permissions, items).await?;
    let broken = sent.iter().find_map(|it| {
        let problem = it.draft.as_ref().err()?.clone();
        Some(problem.inside(&format!("object {}", it.index + 1)))
    });
    let repeated = || Some(problems::repeated(&sent).into_iter().next()?.problem);
    match broken.or_else(repeated) {
        Some(problem) => Err(problems::with_all(
            app,
            permissions,
            set,
            options.prune,
            &sent,
            problem,
        )),
        None => Ok(sent),
    }
}

/// The objects of a bundle. An object that is sent several times with the same contents is kept once.
async fn read(
    app: &App,
    permissions: &Permissions,
    items: Vec<InputNode>,
) -> Result<Vec<Sent>, Problem> {
    let read = items.into_iter().map(|mut item| {
        match item.take("if").map(muster_input::read_as).transpose() {
            Ok(expectation) => (draft(item), expectation),
            Err(problem) => (Err(problem.inside("if")), None),
        }
    });
    let drafts: Vec<(_, Option<Expectation>)> = read.collect();
    let fields = drafts.iter().map(|(draft, expectation)| {
        let draft = draft.as_ref().ok()?;
        let how = (draft.read_at, draft.is_partial, expectation);
        Some((draft.kind, &draft.fields, how))
    });
    let Repeated { same, .. } = muster_input::repeated(fields);
    let mut sent = Vec::with_capacity(drafts.len());
    for (index, (draft, expectation)) in drafts.into_iter().enumerate() {
        if same.contains(&index) {
            continue;
        }
        let draft = match draft {
            Ok(draft) => {
                let key = draft.key().unwrap_or_default().to_owned();
                match admitted(app, permissions, &key, draft, PutMode::Apply).await {
                    Err(problem) if problem.code == Code::Forbidden => return Err(problem),
                    draft => draft,
                }
            }
            Err(problem) => Err(problem),
        };
        sent.push(Sent::new(index, draft, expectation));
    }
    Ok(sent)
}

fn draft(mut item: InputNode) -> Result<Draft, Problem> {
    let is_partial = item.take(PARTIAL).map(muster_input::read_as::<bool>);
    let is_partial = is_partial.transpose();
    let is_partial = is_partial.map_err(|_| Problem::invalid(PARTIAL, "must be true or false"))?;
    let mut draft = Draft::changes(None, item)?;
    draft.is_partial = is_partial.unwrap_or_default();
    // An empty password means no change.
    if draft.fields.get("password").is_some_and(Value::is_null) {
        draft.fields.remove("password");
    }
    let names_no_file = !draft.is_partial && !draft.fields.contains_key("sha256");
    if draft.kind == ObjectKind::Artifact && names_no_file {
        let advice = "artifacts cannot be written this way; run `muster artifacts upload FILE --path PATH`, or \
                      `muster artifacts patch PATH` to change the description";
        return Err(Problem::invalid("kind", advice));
    }
    Ok(draft)
}

/// Objects that are merged with the stored ones, checked and ready to be written.
#[derive(Default)]
struct Prepared {
    /// The conditions, and what must be written before the objects.
    first: Vec<Command>,
    writes: Vec<Command>,
    /// What becomes of each object.
    items: Vec<AppliedObject>,
    /// The objects as they will be.
    objects: Vec<Object>,
    deleted: Vec<(ObjectKind, String)>,
    told: Vec<Warning>,
    /// Whom the apply hurts, and what it removes of other files.
    hurts: Vec<Warning>,
    skipped: Skipped,
}

impl Prepared {
    /// Leaves an object as it is stored, if it is among the skipped ones. Returns whether it is.
    fn skip(&mut self, state: &muster_storage::State, object: &Object) -> bool {
        let Some(reason) = self.skipped.reason(state, object) else {
            return false;
        };
        let (kind, key) = (object.kind(), object.key());
        self.objects
            .extend(state.object(kind, &key).map(|record| record.object.clone()));
        self.items.push(AppliedObject {
            skipped: Some(true),
            ..prune::kept(kind, key, reason)
        });
        true
    }
}

impl Bundle<'_> {
    /// `renames` has the machines that get another name afterwards.
    async fn apply_with_retries(&self, renames: &[Rename]) -> Result<Applied, Problem> {
        for _ in 0..ATTEMPTS {
            match self.apply(renames).await {
                // Others have changed the objects since they were read, so try again. Not if the client itself
                // sent a condition.
                Err(problem)
                    if matches!(problem.code, Code::Stale | Code::Exists)
                        && !["read", "problems"]
                            .iter()
                            .any(|name| problem.more.contains_key(*name)) => {}
                Err(problem) => {
                    return Err(problems::with_all(
                        self.app,
                        self.caller.permissions(),
                        &self.set,
                        self.options.prune,
                        &self.sent,
                        problem,
                    ));
                }
                Ok(answer) => return Ok(answer),
            }
        }
        Err(busy())
    }

    async fn apply(&self, renames: &[Rename]) -> Result<Applied, Problem> {
        let repeats = self.caller.repeats(self.app);
        let mut prepared = self.prepare_comparing(repeats).await?;
        let (revision, report) = self.write(&self.caller, &mut prepared, repeats).await?;
        Ok(self.answer(prepared, renames, revision.0, report))
    }

    async fn write(
        &self,
        caller: &Caller,
        prepared: &mut Prepared,
        repeats: bool,
    ) -> Result<(Revision, Option<WriteTrialReport>), Problem> {
        let Self { app, set, .. } = self;
        if self.options.prune && !repeats {
            Pruning::plan(app, caller, set, prepared).await?;
        }
        let report = trial::before_write(
            app,
            caller.permissions(),
            &prepared.objects,
            &prepared.deleted,
            self.force,
        )
        .await?;
        if caller.dry_run.is_none() {
            prune::check_count(
                &prepared.deleted,
                self.options.max_deletions.unwrap_or(DELETIONS_DEFAULT),
            )?;
        }
        let hurts = caller
            .hurts(app, &prepared.objects, &prepared.deleted)
            .await;
        let now = app.cluster.now();
        let secrets = app
            .cluster
            .read(|state| kept_secrets::of_pruned(state, now, &prepared.deleted));
        prepared.hurts = [hurts, secrets, std::mem::take(&mut prepared.hurts)].concat();
        let commands = prepared.first.drain(..).chain(prepared.writes.drain(..));
        let (effects, revision) = steps::write_all(app, caller, commands.collect()).await?;
        // The cluster says so again for a request that was sent twice.
        let created: BTreeSet<_> = effects.into_iter().filter_map(new).collect();
        for item in &mut prepared.items {
            item.created = created.contains(&(item.kind.as_str(), item.key.clone()));
            if item.created {
                item.result = Became::Created;
            }
        }
        prepared.told.extend(caller.read_written(app, |state| {
            kept_secrets::of_created(caller.permissions(), state, &prepared.items)
        }));
        Ok((revision, report))
    }

    fn prepare(
        &self,
        repeats: bool,
        compared: &BTreeSet<(ObjectKind, String)>,
    ) -> Result<Prepared, Problem> {
        let (app, permissions) = (self.app, self.caller.permissions());
        let digests = Digests::new(&app.cluster);
        let mut prepared = Prepared::default();
        if !repeats {
            prepared.first = expectation::guards(app, permissions, &self.sent)?;
        }
        let (all, mut objects) = self.merge(repeats)?;
        app.read_objects(objects.len(), |state| {
            for (sent, object) in self.sent.iter().zip(&mut objects) {
                prepared
                    .told
                    .extend(self.sources.keep_purposes(state, sent, object));
            }
        });
        permit::objects(app, permissions, &objects, PutMode::Apply)?;
        let before = settle_comparing(app, permissions, &mut objects, compared, self.force)?;
        if self.options.skip_protected {
            prepared.skipped = app.read_objects(objects.len(), |state| {
                Skipped::find(&self.caller, state, &objects)
            });
        }

        let mut all: Vec<(Applying, Object)> = all.into_iter().zip(objects).collect();
        for (sent, (applying, _)) in self.sent.iter().zip(&mut all) {
            applying.comes_from(self.sources.files.name_at(sent.index));
            if self.sources.is_exported(sent) {
                applying.comes_from_export();
            }
        }
        let conflicts = self
            .sent
            .iter()
            .zip(&all)
            .filter(|(_, (applying, object))| !self.stays_out(applying, object))
            .flat_map(|(sent, (applying, object))| {
                applying
                    .conflicts(object, &digests)
                    .into_iter()
                    .chain(applying.lost_secrets(object, &digests))
                    .map(|problem| sent.finding(problem))
            });
        problems::refuse(conflicts.collect())?;
        // A machine that takes over a MAC comes after the one that gives it up.
        app.read_objects(all.len(), |state| {
            all.sort_by_cached_key(|(_, object)| (turn(object), takes_over_mac(state, object)));
        });
        let guards = self.add_writes(all, &digests, &mut prepared);
        // All conditions come first, so that none fails because of our own writes. Only changes by hand need one
        // beside their write, and the largest bundles have no room for these.
        if guards.len() + before.len() + prepared.writes.len() <= Command::MANY_MAX {
            prepared.first.extend(guards);
        }
        prepared.first.extend(before);
        Ok(prepared)
    }

    /// The sent objects, merged with the stored ones.
    fn merge(&self, repeats: bool) -> Result<(Vec<Applying>, Vec<Object>), Problem> {
        let (app, permissions) = (self.app, self.caller.permissions());
        let drafts = self.sent.iter().filter_map(Sent::whole_draft).collect();
        let merged = app.read_objects(self.sent.len(), |state| {
            merged(permissions, state, &self.set, drafts)
        });
        let (mut all, mut objects) = (Vec::new(), Vec::new());
        for (applying, draft) in merged.into_iter().collect::<Result<Vec<_>, _>>()? {
            let (place, read_at) = (place(&draft), draft.read_at.filter(|_| !repeats));
            let object = draft.parse().map_err(|problem| problem.inside(&place))?;
            let object = app
                .cluster
                .read(|state| state.merged(&object, permissions.user()));
            check_file(app, &object).map_err(|problem| problem.inside(&place))?;
            unchanged_since(app, read_at, &object)?;
            all.push(applying);
            objects.push(object);
        }
        Ok((all, objects))
    }

    /// Adds the write of each object, and what becomes of it. Returns the conditions that these writes need.
    fn add_writes(
        &self,
        all: Vec<(Applying, Object)>,
        digests: &Digests,
        prepared: &mut Prepared,
    ) -> Vec<Command> {
        let machines = all.iter().map(|(_, object)| object);
        let machines = machines.filter(|object| object.kind() == ObjectKind::Machine);
        let protection = Protection {
            permissions: self.caller.permissions(),
            pruned: self.options.prune.then_some(&self.set),
            machines: machines.map(Object::key).collect(),
        };
        let mut guards = Vec::new();
        for (applying, object) in all {
            let cluster = &self.app.cluster;
            if self.options.skip_protected && cluster.read(|state| prepared.skip(state, &object)) {
                continue;
            }
            let stored = cluster.read(|state| protection.stored_version(state, &object));
            if let Some((stored, reason)) = stored {
                let (kind, key) = (stored.kind(), stored.key());
                prepared.told.push(Warning {
                    kind,
                    key: key.clone(),
                    text: format!("it is not changed, because {reason}"),
                });
                prepared.items.push(prune::kept(kind, key, reason));
                prepared.objects.push(stored);
                continue;
            }
            prepared.objects.push(object.clone());
            let stays_out = self.stays_out(&applying, &object);
            let step = applying.step(object, digests);
            if !stays_out {
                guards.extend(step.guard);
                prepared.writes.extend(step.write);
            }
            prepared.items.push(step.became);
            prepared.told.extend(step.warning);
            prepared.hurts.extend(step.undoes);
        }
        guards
    }

    /// Whether an object of an export is left to its sets. In one more set, it would conflict with the next change of its own.
    fn stays_out(&self, applying: &Applying, object: &Object) -> bool {
        let is_copy = self.sources.files.are_export && self.set.is_default() && !self.options.prune;
        is_copy && applying.keeps_object_of_other_sets(object)
    }

    fn answer(
        &self,
        mut prepared: Prepared,
        renames: &[Rename],
        mut revision: u64,
        report: Option<WriteTrialReport>,
    ) -> Applied {
        let (cluster, permissions) = (&self.app.cluster, self.caller.permissions());
        if let Some(dry_run) = &self.caller.dry_run {
            let (told, shown) = dry_run.result(permissions, &prepared.objects);
            prepared.told.extend(told);
            let keys = prepared.objects.iter().map(|it| (it.kind(), it.key()));
            let mut shown: BTreeMap<_, _> = keys.zip(shown).collect();
            let renamed: BTreeSet<_> = renames.iter().map(Rename::object).collect();
            for item in &mut prepared.items {
                let changes = !matches!(item.result, Became::Unchanged | Became::Kept)
                    || item.skipped.is_none()
                        && renamed.contains(&(item.kind.as_str(), item.key.as_str()));
                item.sides = item
                    .kind
                    .parse()
                    .ok()
                    .filter(|_| changes)
                    .map(|kind| Sides {
                        before: cluster.read(|state| {
                            readable(permissions, state, &state.object(kind, &item.key)?.object)
                                .map(OpenFields)
                        }),
                        after: shown.remove(&(kind, item.key.clone())).map(OpenFields),
                    });
            }
            revision = cluster.read(muster_storage::State::revision).0;
        } else {
            prepared
                .told
                .extend(warnings_for_many(permissions, cluster, &prepared.objects));
        }
        let hurts = [
            self.caller.use_warnings.take(),
            prepare::told_of_hurts(&prepared.hurts),
        ]
        .concat();
        let told = Told {
            warnings: Some([hurts.clone(), prepare::told(&prepared.told)].concat()),
            trial: report.as_ref().map(WriteTrialReport::trial),
        };
        Applied {
            items: prepared.items,
            hurts,
            revision,
            told,
        }
    }
}

/// The object of an effect, if it was created.
fn new<'a>(effect: Effect) -> Option<(&'a str, String)> {
    match effect {
        Effect::Stored {
            kind,
            key,
            created: true,
        } => Some((kind.singular(), key)),
        _ => None,
    }
}

/// The name of an object for messages.
fn place(draft: &Draft) -> String {
    match draft.key() {
        Some(key) => format!("{} `{key}`", draft.kind),
        None => format!("{} without a name", draft.kind),
    }
}

/// Whether an object is a machine with a MAC that another machine has now.
fn takes_over_mac(state: &muster_storage::State, object: &Object) -> bool {
    let Object::Machine(machine) = object else {
        return false;
    };
    let mut owners = machine
        .macs
        .iter()
        .filter_map(|mac| state.machine_with_mac(*mac));
    owners.any(|owner| owner.name != machine.name)
}

/// The order in which objects are written: each one after those that it refers to.
pub fn turn(object: &Object) -> Option<usize> {
    let kinds = &mut ObjectKind::ALL.iter();
    kinds.position(|kind| *kind == object.kind())
}

//! Changes many objects that a selector chooses. Each object has its own write and its own outcome.
//!
//! Objects that are already as they should be are not written, so the same call again goes on with the rest.

mod action;
mod install;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use axum::Json;
use axum::extract::State;
use axum::http::Method;
use futures::future::join_all;
use muster_site::prepare;
use muster_site::query::{self, Condition, Item, ItemReader, Order, Scan};
use muster_storage::model::NameOrder;
use muster_types::bulk::{self as api, Bulk, BulkItem, BulkResult, Outcome, Selector};
use muster_types::lifecycle::{self, PlannedMachine};
use muster_types::limits::PIECE_MAX;
use muster_types::query::Force;
use muster_types::routes::ROOT;
use muster_types::writes::{ProblemCode, Told};
use muster_types::{Code, Problem};

use super::lookup;
use super::request::body::Document;
use super::write::{AuthenticatedCaller, Caller, checked};
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::{Forced, ResourcePath};
use crate::{App, SharedApp, audit};
use action::{BulkAction, BulkChange, BulkPlan, Decision};

/// After this time a call begins no further write, so that its answer comes before the client gives up.
const WORK_TIME: Duration = Duration::from_secs(8);

/// How many objects an answer names for each outcome. All of them are counted.
const LISTED_MAX: usize = 1000;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::BULK_PATCH, change::<api::PatchAll>);
    handlers.on(&api::BULK_DELETE, change::<api::DeleteAll>);
    handlers.on(&api::BULK_INSTALL_MACHINES, change::<api::InstallAll>);
    handlers.on(&api::BULK_POWER_MACHINES, change::<api::PowerAll>);
    handlers.on(&api::BULK_BIOS_MACHINES, change::<api::BiosAll>);
    handlers.on(
        &api::BULK_ROTATE_PASSWORD_MACHINES,
        change::<api::RotatePasswordAll>,
    );
    handlers.on(&api::BULK_RAID_MACHINES, change::<api::RaidAll>);
    handlers.on(&api::BULK_FIRMWARE_MACHINES, change::<api::FirmwareAll>);
    handlers.on(
        &lifecycle::BULK_MAINTAIN_MACHINES,
        change::<lifecycle::MaintainAll>,
    );
    handlers.on(
        &lifecycle::BULK_RETIRE_MACHINES,
        change::<lifecycle::RetireAll>,
    );
    handlers.on(&api::BULK_LABEL_MACHINES, change::<api::LabelAll>);
}

async fn change<C: BulkChange>(
    State(app): State<SharedApp>,
    AuthenticatedCaller(mut caller): AuthenticatedCaller,
    ResourcePath(resource): ResourcePath,
    Forced(force): Forced,
    Document { node: mut body, .. }: Document<Bulk<C>>,
) -> Result<Json<BulkResult>, Problem> {
    let unselected = || Problem::invalid("select", "must have `where`, `label` or `keys`");
    let selector: Selector = muster_input::read_as(body.take("select").ok_or_else(unselected)?)?;
    let mut action = C::action(resource, body)?;
    if let BulkAction::Install(order, _) = &mut action {
        // The field and the parameter mean the same.
        order.reinstall |= caller.consent.reinstall;
        caller.consent.reinstall = order.reinstall;
    }
    let permissions = caller.permissions();
    let condition = Condition::selector(
        resource,
        selector.r#where.as_deref(),
        selector.label.as_deref(),
    )?;
    query::require(permissions, resource, condition.fields())?;
    let mut work = BulkWork {
        app: &app,
        caller: &caller,
        path: format!("{ROOT}/bulk/{}/{}", resource.plural(), C::VERB),
        action,
        force,
        condition: condition.clone(),
        until: Instant::now() + WORK_TIME,
        pending: Vec::new(),
        planned: 0,
        answer: BulkTally {
            finished: selector.after.clone(),
            ..BulkTally::default()
        },
    };
    match selector.keys {
        Some(keys) => {
            Problem::if_too_many("select.keys", keys.len(), PIECE_MAX)?;
            let mut reader =
                ItemReader::new(permissions, &app.cluster, resource, condition.fields());
            reader.hear_agents(&app.cluster, None).await;
            let names = app.cluster.read(muster_storage::State::name_order);
            let (names, after) = names.resume(selector.after.as_deref());
            work.answer.names = names;
            let mut keys = Vec::from_iter(keys);
            keys.retain(|key| names.is_after(key, after));
            keys.sort_by(|one, other| names.compare(one, other));
            for key in keys {
                let item = match lookup::item(permissions, &app, resource, &key) {
                    Some(item) if reader.matches(&app.cluster, &item, &condition) => Ok(Some(item)),
                    Some(_) => Err(Problem::new(
                        Code::Conflict,
                        "it does not match the selector",
                    )),
                    None if matches!(work.action, BulkAction::Delete) => Ok(None),
                    None => Err(lookup::missing(permissions, &app, resource, &key)),
                };
                work.take(key, item).await;
            }
        }
        None if condition.is_empty() => return Err(unselected()),
        None => {
            let mut scan = Scan::new(
                permissions,
                &app.cluster,
                resource,
                condition,
                Order::default(),
                selector.after,
            );
            work.answer.names = scan.names();
            while let Some(matches) = scan.next().await? {
                for (_, item) in matches {
                    work.take(item.key(), Ok(Some(item))).await;
                }
            }
        }
    }
    work.write_pending().await;
    Ok(Json(work.answer.result(&app)))
}

struct BulkWork<'a> {
    app: &'a App,
    caller: &'a Caller,
    /// For the audit record.
    path: String,
    action: BulkAction,
    force: Force,
    condition: Condition,
    until: Instant,
    /// Objects whose outcome is not in the answer yet, in order.
    pending: Vec<(String, Result<Decision, Problem>)>,
    /// How many of them have a plan.
    planned: usize,
    answer: BulkTally,
}

impl BulkWork<'_> {
    async fn take(&mut self, key: String, item: Result<Option<Item>, Problem>) {
        let is_late = Instant::now() >= self.until
            && !(self.pending.is_empty() && self.answer.items.is_empty());
        if is_late
            || self.pending.len() >= PIECE_MAX
            || self.planned + self.answer.count(&Outcome::Done) >= PIECE_MAX
        {
            self.write_pending().await;
        }
        if is_late || self.answer.count(&Outcome::Done) >= PIECE_MAX {
            return self.answer.add(key, Outcome::Left, BulkItem::default());
        }
        let plan = match item {
            _ if self.caller.for_object(&key).repeats(self.app) => Ok(Decision::Unchanged),
            Ok(Some(item)) => self.decide(&item).await,
            other => other.map(|_| Decision::Unchanged),
        };
        self.planned += usize::from(matches!(plan, Ok(Decision::Write(_))));
        self.pending.push((key, plan));
        tokio::task::coop::consume_budget().await;
    }

    async fn decide(&self, item: &Item) -> Result<Decision, Problem> {
        if let Some(spared) = self
            .app
            .cluster
            .read(|state| self.action.spares(state, item, &self.condition))
        {
            return Ok(Decision::Skip(spared));
        }
        self.action
            .plan(self.app, self.caller, item, self.force)
            .await
    }

    /// Proposes all planned writes at once, so that they share log entries.
    async fn write_pending(&mut self) {
        let (app, caller) = (self.app, self.caller);
        let writes = self.pending.drain(..).map(|(key, plan)| async move {
            let written = match plan {
                Ok(Decision::Write(plan)) => carry_out(app, &caller.for_object(&key), *plan)
                    .await
                    .map(|item| (Outcome::Done, item)),
                Ok(Decision::Skip(spared)) => Ok((Outcome::Unchanged, skipped(spared))),
                Ok(Decision::Unchanged) => Ok((Outcome::Unchanged, BulkItem::default())),
                Err(problem) => Err(problem),
            };
            (key, written)
        });
        for (key, written) in join_all(writes).await {
            match written {
                Ok((outcome, details)) => self.answer.add(key, outcome, details),
                Err(mut problem) => {
                    let failed = problem.status.is_server_error();
                    if failed {
                        self.until = Instant::now();
                    }
                    // An object that has changed since it was selected may no longer match.
                    let outcome = if failed || problem.code == Code::Stale {
                        Outcome::Left
                    } else {
                        Outcome::Refused
                    };
                    // The request as a whole succeeds, so nothing else records this.
                    if problem.code == Code::Forbidden
                        || outcome == Outcome::Refused && caller.dry_run.is_none()
                    {
                        audit::refusal(app, &caller.access, &problem, &Method::POST, &self.path);
                    }
                    if problem.code == Code::DataLoss {
                        problem =
                            problem.advising("; select only the machines that may lose their data");
                    }
                    let why = BulkItem {
                        code: Some(ProblemCode::from(problem.code)),
                        advice: problem.advice().map(str::to_owned),
                        reason: Some(problem.detail),
                        ..BulkItem::default()
                    };
                    self.answer.add(key, outcome, why);
                }
            }
        }
        self.planned = 0;
    }
}

fn skipped(spared: PlannedMachine) -> BulkItem {
    BulkItem {
        reason: Some(spared.detail.clone()),
        plan: Some(spared),
        ..BulkItem::default()
    }
}

/// Writes, and returns what the answer says about it.
async fn carry_out(app: &App, caller: &Caller, plan: BulkPlan) -> Result<BulkItem, Problem> {
    let write = checked(app, caller, plan.if_match, plan.command)?;
    let erased = write.plan(app);
    let outcome = write.send(app).await?;
    let warnings = [
        caller.use_warnings.take(),
        prepare::told(&plan.warnings),
        plan.notes,
    ]
    .concat();
    let dry_run = caller.dry_run.as_ref();
    Ok(BulkItem {
        changes: dry_run.map(|it| it.differences(app, caller.permissions(), &outcome)),
        plan: erased.into_iter().next(),
        told: Told {
            warnings: Some(warnings).filter(|texts| !texts.is_empty()),
            trial: plan.report.map(|it| it.trial()),
        },
        ..BulkItem::default()
    })
}

#[derive(Default)]
struct BulkTally {
    items: Vec<BulkItem>,
    counts: BTreeMap<Outcome, usize>,
    /// The order in which the objects are taken.
    names: NameOrder,
    /// The cursor before the first object that is left.
    finished: Option<String>,
}

impl BulkTally {
    fn count(&self, outcome: &Outcome) -> usize {
        self.counts.get(outcome).copied().unwrap_or(0)
    }

    fn add(&mut self, key: String, outcome: Outcome, item: BulkItem) {
        *self.counts.entry(outcome.clone()).or_default() += 1;
        if self.count(&outcome) <= LISTED_MAX {
            let key = key.clone();
            self.items.push(BulkItem {
                key,
                outcome,
                ..item
            });
        }
        if self.count(&Outcome::Left) == 0 {
            self.finished = Some(self.names.cursor(&key));
        }
    }

    fn result(self, app: &App) -> BulkResult {
        let left = self.count(&Outcome::Left);
        BulkResult {
            done: self.count(&Outcome::Done),
            unchanged: self.count(&Outcome::Unchanged),
            refused: self.count(&Outcome::Refused),
            left,
            items: self.items,
            next: self.finished.filter(|_| left > 0),
            revision: app.cluster.read(muster_storage::State::revision).0,
        }
    }
}

//! Creates and updates machines from a sheet. An empty cell leaves a field as it is, so a second import changes nothing.

mod bmc_leases;
mod known;
mod wanted;

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::State;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_input::{Draft, RestoredSecrets};
use muster_sheet::{FaultySheet, Sheet, SheetFault};
use muster_site::prepare;
use muster_storage::Command;
use muster_storage::access::Permissions;
use muster_storage::command::PutMode;
use muster_storage::listing::shortened;
use muster_storage::model::{Object, ObjectKind};
use muster_types::discovery::{
    self as api, Import, Imported, ImportedColumn, ImportedRow, RowResult,
};
use muster_types::limits::SHEET_MAX;
use muster_types::query::Force;
use muster_types::values::OpenFields;
use muster_types::writes::Told;
use muster_types::{Code, Problem};
use serde_json::{Value, json};

use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::objects::patch::Patch;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::write::dry_run::readable;
use crate::rest::write::settle::{admitted, settle};
use crate::rest::write::{AuthenticatedCaller, Caller, permit, rejected, trial, write};
use crate::{App, SharedApp};
use wanted::{Unanswered, WantedObject, Wish};

/// How many faults and notes an answer lists.
const TOLD_MAX: usize = 100;

/// The part of an import whose idempotency key stands for all of it.
const LAST_PART: &str = "last part";

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::IMPORT_MACHINES, import);
}

/// The writes for one object.
struct ImportWrites {
    item: ImportedRow,
    commands: Vec<Command>,
}

impl ImportWrites {
    /// Whether it creates the machine for which an address is to be reserved.
    fn is_new_machine_of(&self, wanted: &WantedObject) -> bool {
        let [Command::Put { object, mode }] = self.commands.as_slice() else {
            return false;
        };
        let (Object::Machine(machine), Wish::Have { fields, .. }) = (object, &wanted.wish) else {
            return false;
        };
        *mode == PutMode::Create
            && wanted.kind == ObjectKind::Reservation
            && fields["machine"] == json!(machine.uuid)
    }
}

async fn import(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Forced(force): Forced,
    body: Document<Import>,
) -> Result<Json<Imported>, Problem> {
    let (request, permissions) = (body.read()?, caller.permissions());
    // A sheet can take as much memory as a large apply.
    let _room = app.large_apply.acquire().await;
    let ImportPlan {
        mut sheet,
        steps,
        objects,
        ..
    } = plan_that_fits(&app, &caller, &request, force).await?;
    let report = trial::before_write(&app, permissions, &objects, &[], force).await?;
    let hurts = caller.hurts(&app, &objects, &[]).await;
    let is_finished = caller.for_object(LAST_PART).repeats(&app);
    write_steps(&app, &caller, &steps).await?;
    let rows = steps.into_iter().map(|step| match is_finished {
        true => not_written_again(step.item),
        false => step.item,
    });
    let items = rows.collect();
    let warnings = match &caller.dry_run {
        Some(dry_run) => dry_run.result(permissions, &objects).0,
        None => prepare::warnings_for_many(permissions, &app.cluster, &objects),
    };
    sheet.notes.truncate(TOLD_MAX);
    sheet.notes.extend(prepare::told_of_hurts(&hurts));
    sheet.notes.extend(prepare::told(&warnings));
    let columns = sheet
        .columns
        .into_iter()
        .map(|(header, it)| ImportedColumn {
            header,
            meaning: it.to_string(),
        });
    let told = Told {
        warnings: Some(sheet.notes),
        trial: report.map(|it| it.trial()),
    };
    Ok(Json(Imported {
        columns: columns.collect(),
        items,
        told,
    }))
}

/// A row in the answer to the retry of a finished import, which writes nothing.
fn not_written_again(row: ImportedRow) -> ImportedRow {
    if row.result == RowResult::Unchanged || row.result == RowResult::Skipped {
        return row;
    }
    ImportedRow {
        result: RowResult::Skipped,
        fields: Vec::new(),
        before: None,
        after: None,
        detail: "an earlier try of this request has imported it, and later changes stay".to_owned(),
        ..row
    }
}

/// Writes the steps in parts. Only the last part has an idempotency key, so the key stands for the whole import. The
/// retry of an interrupted import writes what is still missing, and its parts are not those of the first try.
async fn write_steps(app: &App, caller: &Caller, steps: &[ImportWrites]) -> Result<(), Problem> {
    let commands_of = |part: &[ImportWrites]| {
        let commands = Vec::from_iter(part.iter().flat_map(|step| step.commands.clone()));
        (!commands.is_empty()).then_some(Command::Many(commands))
    };
    let parts = steps.chunks(Command::MANY_MAX / 2).filter_map(commands_of);
    let mut parts = parts.peekable();
    let of_last = caller.for_object(LAST_PART);
    while let Some(part) = parts.next() {
        if parts.peek().is_none() {
            write(app, of_last.clone(), None, part).await?;
        } else if !of_last.repeats(app) {
            write(app, caller.clone().without_key(), None, part).await?;
        }
    }
    caller.use_warnings.add(of_last.use_warnings.take());
    Ok(())
}

/// What a sheet would write.
struct ImportPlan {
    sheet: Sheet,
    steps: Vec<ImportWrites>,
    objects: Vec<Object>,
    faults: Vec<SheetFault>,
}

/// Leaves out guessed columns if the site refuses the sheet with them, or the caller may not write what they say.
async fn plan_that_fits(
    app: &App,
    caller: &Caller,
    request: &Import,
    force: Force,
) -> Result<ImportPlan, Problem> {
    let sheet = match read(request, request.columns.clone()).await? {
        Ok(sheet) => sheet,
        Err(faulty) => {
            return Err(refusal(
                all_faults(app, caller, request, faulty, force).await,
            ));
        }
    };
    let (omissions, mut unanswered) = (sheet.guesses.omissions(), Unanswered::new());
    let (faults, problem) = match plan(app, caller, request, sheet, force, &mut unanswered).await {
        Ok(plan) if plan.faults.is_empty() => return Ok(plan),
        Ok(plan) => {
            let cause = plan.sheet.left_out.map(SheetFault::of_file);
            (
                plan.faults.clone(),
                refusal(cause.into_iter().chain(plan.faults).collect()),
            )
        }
        Err(problem) if problem.code == Code::Forbidden => {
            (vec![SheetFault::of_file(&problem.detail)], problem)
        }
        Err(problem) => return Err(problem),
    };
    for omission in omissions {
        if let Ok(Ok(sheet)) = read(request, omission.added_to(&request.columns)).await
            && let Ok(mut plan) = plan(app, caller, request, sheet, force, &mut unanswered).await
            && plan.faults.is_empty()
        {
            plan.sheet.notes.insert(0, omission.note(&faults));
            return Ok(plan);
        }
    }
    Err(problem)
}

/// The faults of a sheet, and what the site has against its other rows, so that one pass can correct them all.
async fn all_faults(
    app: &App,
    caller: &Caller,
    request: &Import,
    FaultySheet { mut faults, others }: FaultySheet,
    force: Force,
) -> Vec<SheetFault> {
    // Its passwords may be in the wrong cells, so no BMC is asked.
    let with_login = others
        .iter()
        .filter(|it| it.bmc.password.is_some() || request.bmc_password.is_some());
    let mut unasked = Unanswered::from_iter(with_login.map(|it| (it.row, String::new())));
    let sheet = Sheet {
        machines: others,
        ..Sheet::default()
    };
    if let Ok(plan) = plan(app, caller, request, sheet, force, &mut unasked).await {
        faults.extend(plan.faults);
    }
    faults
}

async fn plan(
    app: &App,
    caller: &Caller,
    request: &Import,
    mut sheet: Sheet,
    force: Force,
    unanswered: &mut Unanswered,
) -> Result<ImportPlan, Problem> {
    let permissions = caller.permissions();
    let (wanted, mut faults) = wanted::of(app, permissions, request, &mut sheet, unanswered).await;
    let mut steps: Vec<ImportWrites> = Vec::new();
    for one in wanted {
        let row = one.row;
        let before = steps.last_mut().filter(|it| it.is_new_machine_of(&one));
        let done = match before {
            Some(machine) => reserve_with(app, permissions, machine, one),
            None => step(app, caller, one, force).await,
        };
        let has_failed = faults.last().is_some_and(|it| it.row == Some(row));
        match done {
            Ok(step) => steps.push(step),
            // Without its machine, an address seems to be that of a stranger.
            Err(problem)
                if has_failed && matches!(problem.code, Code::Forbidden | Code::NotFound) => {}
            Err(problem) if problem.code == Code::Forbidden || problem.status.is_server_error() => {
                return Err(problem.inside(&format!("row {row}")));
            }
            Err(problem) => faults.push(SheetFault::at(row, problem.detail)),
        }
        tokio::task::coop::consume_budget().await;
    }
    let objects = rehearse(app, permissions, &steps, &mut faults);
    Ok(ImportPlan {
        sheet,
        steps,
        objects,
        faults,
    })
}

async fn read(
    request: &Import,
    columns: BTreeMap<String, String>,
) -> Result<Result<Sheet, FaultySheet>, Problem> {
    let bytes = STANDARD
        .decode(request.file.trim())
        .map_err(|_| Problem::invalid("file", "is not base64"))?;
    if bytes.len() > SHEET_MAX {
        let detail = format!(
            "a spreadsheet can have at most {} MiB; split it",
            SHEET_MAX >> 20
        );
        return Err(Problem::new(Code::TooLarge, detail));
    }
    let read = tokio::task::spawn_blocking(move || muster_sheet::read(&bytes, &columns)).await;
    read.map_err(|_| Problem::invalid("file", "is a damaged workbook; save it again"))
}

fn refusal(mut faults: Vec<SheetFault>) -> Problem {
    faults.sort_by_key(|it| it.row);
    faults.dedup();
    let lines = shortened(faults, TOLD_MAX, "");
    Problem::new(
        Code::Invalid,
        format!("nothing was imported:\n  {}", lines.join("\n  ")),
    )
    .with("problems", json!(lines))
}

async fn step(
    app: &App,
    caller: &Caller,
    wanted: WantedObject,
    force: Force,
) -> Result<ImportWrites, Problem> {
    let permissions = caller.permissions();
    let WantedObject {
        row,
        kind,
        key,
        wish,
        detail,
    } = wanted;
    let known = app
        .cluster
        .read(|state| lookup::stored(permissions, state, kind, &key).cloned());
    let mut item = ImportedRow {
        row,
        kind: kind.to_string(),
        key: key.clone(),
        detail,
        ..ImportedRow::default()
    };
    let mut commands = Vec::new();
    item.result = match (wish, known) {
        (Wish::Skip, _) => RowResult::Skipped,
        (Wish::Delete, _) => {
            let delete = Command::Delete { kind, key };
            permit::command(app, permissions, &delete)?;
            commands.push(delete);
            RowResult::Deleted
        }
        (Wish::Have { fields, if_new }, None) => {
            let mut all = if_new;
            json_patch::merge(&mut all, &fields);
            let mut draft = draft(kind, all)?.with_key(&key)?;
            // Any other password than that of the row is the stored one of its expected machine.
            if fields["bmc"]["password"].is_null() {
                draft.restored = RestoredSecrets::BmcPassword;
            }
            let draft = admitted(app, permissions, &key, draft, PutMode::Create).await?;
            let object = settle(app, permissions, draft, PutMode::Create, force)?.object;
            commands.push(Command::Put {
                object,
                mode: PutMode::Create,
            });
            RowResult::Created
        }
        (Wish::Have { fields, .. }, Some(known)) => {
            let object = Patch::Merge(draft(kind, fields)?)
                .applied_to(app, caller, kind, &key, force)
                .await?
                .object;
            item.fields = known.object.changed_fields(&object);
            if item.fields.is_empty() {
                return Ok(ImportWrites {
                    item: ImportedRow {
                        result: RowResult::Unchanged,
                        ..item
                    },
                    commands,
                });
            }
            (item.before, item.after) = app.cluster.read(|state| {
                let values = |object: &Object| values_of(permissions, state, object, &item.fields);
                (values(&known.object), values(&object))
            });
            commands.push(Command::Expect {
                kind,
                key,
                revision: known.revision,
            });
            commands.push(Command::Put {
                object,
                mode: PutMode::Replace,
            });
            RowResult::Changed
        }
    };
    Ok(ImportWrites { item, commands })
}

/// These fields of an object, as far as they may be read. For `labels.rack`, it has all of `labels`.
fn values_of(
    permissions: &Permissions,
    state: &muster_storage::State,
    object: &Object,
    fields: &[String],
) -> Option<OpenFields> {
    let mut shown = readable(permissions, state, object)?;
    let is_named = |name: &str| fields.iter().any(|it| it.split('.').next() == Some(name));
    shown.as_object_mut()?.retain(|name, _| is_named(name));
    Some(OpenFields(shown))
}

/// Adds a reservation to the step that creates its machine. Its permissions follow from the labels of that machine, so both
/// are checked and written together.
fn reserve_with(
    app: &App,
    permissions: &Permissions,
    machine: &mut ImportWrites,
    wanted: WantedObject,
) -> Result<ImportWrites, Problem> {
    let mut commands = machine.commands.clone();
    if let Wish::Have { fields, .. } = wanted.wish {
        commands.push(Command::Put {
            object: draft(wanted.kind, fields)?.with_key(&wanted.key)?.parse()?,
            mode: PutMode::Create,
        });
    }
    permit::command(app, permissions, &Command::Many(commands.clone()))?;
    machine.commands = commands;
    let item = ImportedRow {
        row: wanted.row,
        kind: wanted.kind.to_string(),
        key: wanted.key,
        detail: wanted.detail,
        result: RowResult::Created,
        ..ImportedRow::default()
    };
    Ok(ImportWrites {
        item,
        commands: Vec::new(),
    })
}

fn draft(kind: ObjectKind, fields: Value) -> Result<Draft, Problem> {
    Draft::of_fields(kind, muster_input::parse(fields)?)
}

/// Finds all that the cluster would refuse. Returns the objects that are written.
fn rehearse(
    app: &App,
    permissions: &Permissions,
    steps: &[ImportWrites],
    faults: &mut Vec<SheetFault>,
) -> Vec<Object> {
    let mut copy = app.cluster.read(muster_storage::State::dry_run);
    let (mut objects, mut seen) = (Vec::new(), BTreeSet::new());
    for ImportWrites { item, commands } in steps {
        if item.result != RowResult::Skipped
            && item.result != RowResult::Deleted
            && !seen.insert((&item.kind, &item.key))
        {
            faults.push(SheetFault::at(
                item.row,
                format!("an earlier row is about {} `{}` too", item.kind, item.key),
            ));
        }
        for command in commands {
            match command {
                Command::Delete { kind, key } => copy.remove(*kind, key),
                Command::Put { object, .. } => {
                    let refused = copy.write(object.clone()).into_iter();
                    faults.extend(refused.map(|it| {
                        SheetFault::at(
                            item.row,
                            rejected::problem(permissions, copy.state(), it).detail,
                        )
                    }));
                    objects.push(object.clone());
                }
                _ => {}
            }
        }
    }
    objects
}

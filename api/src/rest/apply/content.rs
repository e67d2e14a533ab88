//! Installs and upgrades content. A dry run says what machines would get that differs.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract;
use muster_render::template;
use muster_render::template::trial::{Overlay, TrialCase, varied};
use muster_site::prepare;
use muster_storage::access::Permissions;
use muster_storage::command::PutMode;
use muster_storage::model::{InstallPhase, Machine, Object};
use muster_storage::{Command, State};
use muster_types::apply::{self as api, ChangedText, ContentOrder, ContentResult};
use muster_types::{Problem, ProblemReason};

use super::upgrade_trial;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::write::settle::settle_together;
use crate::rest::write::trial::{self, Cases, insight};
use crate::rest::write::{AuthenticatedCaller, guesses, permit, write};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::INSTALL_CONTENT, install);
}

async fn install(
    extract::State(app): extract::State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Forced(force): Forced,
    body: Document<ContentOrder>,
) -> Result<Json<ContentResult>, Problem> {
    let ContentOrder { content } = body.parse()?;
    let packs = content.into_iter();
    let objects = packs.map(|pack| guesses::spoil_pack(&app, &caller, pack));
    let mut objects = objects.collect::<Result<Vec<_>, _>>()?;
    let (permissions, mode) = (caller.permissions(), PutMode::Apply);
    permit::objects(&app, permissions, &objects, mode)?;
    let mut commands = settle_together(&app, permissions, &mut objects, force)?;
    let report = trial::before_write(&app, permissions, &objects, &[], force).await?;
    commands.extend(
        objects
            .iter()
            .cloned()
            .map(|object| Command::Put { object, mode }),
    );
    let regressions =
        upgrade_trial::run(&app, &caller, &objects, Command::Many(commands.clone())).await;
    let send = || write(&app, caller.clone(), None, Command::Many(commands.clone()));
    let (outcome, held_up) = match (send().await, &caller.dry_run) {
        // People can look at an upgrade before its time has come.
        (Err(problem), Some(dry_run))
            if problem.reason() == Some(ProblemReason::InstallRunning) =>
        {
            dry_run.after_installs(&app, |install| install.phase == InstallPhase::Open);
            (send().await?, Some(problem.detail))
        }
        (outcome, _) => (outcome?, None),
    };
    let mut answer = ContentResult::default();
    if let Some(dry_run) = &caller.dry_run {
        answer = changed_texts(&app, permissions, &objects).await?;
        answer.items = Some(dry_run.differences(&app, permissions, &outcome));
        answer.told.warnings = Some(Vec::from_iter(held_up));
    } else {
        let warnings = app
            .cluster
            .read(|state| prepare::warnings_for(permissions, state, &*prepare::unpacked(&objects)));
        answer.told.warnings = Some(prepare::told(&warnings));
    }
    answer
        .told
        .warnings
        .get_or_insert_default()
        .extend(regressions);
    answer.told.trial = report.map(|it| it.trial());
    answer.revision = app.cluster.read(State::revision).0;
    Ok(Json(answer))
}

/// The machines that boot a bootenv, and those that were installed by one, as if they booted it. Only those
/// whose texts the user may see.
fn users(permissions: &Permissions, state: &State) -> Vec<Machine> {
    let users = state
        .all::<Machine>()
        .filter(|it| insight::sees_texts(permissions, state, it))
        .filter_map(|machine| {
            let last = || state.bootenv(&state.install(machine.uuid)?.bootenv);
            let bootenv = state.bootenv(state.bootenv_of(machine)).or_else(last)?;
            Some(Machine {
                bootenv: bootenv.name.clone(),
                ..machine.clone()
            })
        });
    users.collect()
}

/// Renders the texts of machines of each sort, with and without the change.
async fn changed_texts(
    app: &App,
    permissions: &Permissions,
    content: &[Object],
) -> Result<ContentResult, Problem> {
    let cases = Cases::new(app);
    let users = app.cluster.read(|state| users(permissions, state));
    let compared = varied(users.iter().collect());
    let written = prepare::unpacked(content);
    let [before, after] = app.cluster.read(|state| {
        let deleted = prepare::all_deleted(state, content, &[]);
        let overlays = [
            Overlay::none(state),
            Overlay::new(state, &written, &deleted),
        ];
        overlays.map(|overlay| cases.of(&overlay.trying_bootenvs(), compared.clone()))
    });
    let (before, after) = (rendered(before).await?, rendered(after).await?);
    let places: BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let texts = places.into_iter().filter_map(|key @ (machine, place)| {
        let [before, after] =
            [&before, &after].map(|texts| texts.get(key).cloned().unwrap_or_default());
        (before != after).then(|| ChangedText {
            machine: machine.clone(),
            place: place.clone(),
            before,
            after,
        })
    });
    Ok(ContentResult {
        texts: Some(texts.collect()),
        machines: Some(users.len()),
        compared: Some(compared.len()),
        ..ContentResult::default()
    })
}

/// The texts by machine and place. Each machine takes its own turn, so that booting machines do not wait.
async fn rendered(cases: Vec<TrialCase>) -> Result<BTreeMap<(String, String), String>, Problem> {
    let mut all = BTreeMap::new();
    for case in cases {
        let machine = case.machine.clone();
        for (place, text) in template::on_pool(|| case.masked_texts()).await? {
            let text = text.unwrap_or_else(|problem| format!("(does not render: {problem})\n"));
            all.insert((machine.clone(), place), text);
        }
    }
    Ok(all)
}

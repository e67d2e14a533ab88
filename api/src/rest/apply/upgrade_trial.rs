//! Tries a site's machines, workflows and tokens against new versions of content packs, and names what would fail.
//!
//! Each is tried on two copies of the state, with and without the upgrade. So what fails already is not named.

mod uses;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use muster_render::template::trial::{Overlay, TrialFailure};
use muster_storage::access::Permissions;
use muster_storage::command::{JobCommand, JobOrder};
use muster_storage::listing::{shortened, some_of};
use muster_storage::model::{Machine, Object, Token};
use muster_storage::{Actor, Command, State};

use crate::App;
use crate::rest::jobs::tokens;
use crate::rest::jobs::trial::{Doubts, try_scripts};
use crate::rest::write::dry_run::DryRun;
use crate::rest::write::trial::{Cases, try_out};
use crate::rest::write::{Caller, permit};
use uses::ContentUse;

/// After this time nothing more is tried, so that the answer comes before the client gives up.
const TRIAL_TIME: Duration = Duration::from_secs(6);

/// How many causes an answer names, and how many uses for each.
const CAUSES_MAX: usize = 20;
const NAMED_MAX: usize = 3;

/// The warnings for the write of these packs. None unless it replaces one.
pub async fn run(app: &App, caller: &Caller, packs: &[Object], write: Command) -> Vec<String> {
    let is_installed = |pack: &Object| {
        app.cluster
            .read(|state| state.object(pack.kind(), &pack.key()).is_some())
    };
    if !packs.iter().any(is_installed) {
        return Vec::new();
    }
    // The new templates could fail on purpose, to tell what they have read.
    if !caller.permissions().is_administrator() {
        return vec!["only for an administrator are future installs, workflows and tokens tried against the new packs".to_owned()];
    }
    let copies = [(); 2].map(|()| DryRun::default());
    copies
        .iter()
        .for_each(|copy| copy.after_installs(app, |_| true));
    let [_, upgraded] = &copies;
    let accepts = |copy: &DryRun| {
        let outcome = copy.apply(app, app.cluster.own_proposal(write.clone()));
        outcome.is_ok_and(|outcome| outcome.result.is_ok())
    };
    // A client that waits for running installs repeats its request.
    let is_held_up = caller.dry_run.is_none() && !accepts(&DryRun::default());
    if is_held_up || !accepts(upgraded) {
        // The write itself says why.
        return Vec::new();
    }
    let [before, after] = copies.map(|copy| {
        let mut caller = caller.clone();
        caller.dry_run = Some(copy);
        caller
    });
    compare(app, &before, &after).await
}

async fn compare(app: &App, before: &Caller, after: &Caller) -> Vec<String> {
    let began = Instant::now();
    let mut uses = app.cluster.read(uses::of_site).into_iter();
    let mut causes = BTreeMap::<String, Vec<String>>::new();
    while began.elapsed() < TRIAL_TIME
        && let Some(used) = uses.next()
    {
        let new = problems(app, after, &used).await;
        if new.is_empty() {
            continue;
        }
        let old = problems(app, before, &used).await;
        // The new version may say the same in other words.
        if new.len() > old.len() {
            for cause in new.into_iter().filter(|cause| !old.contains(cause)) {
                causes.entry(cause).or_default().push(used.to_string());
            }
        }
    }
    let warning =
        |(cause, uses)| format!("the upgrade affects {}: {cause}", some_of(uses, NAMED_MAX));
    let mut warnings = shortened(causes.into_iter().map(warning), CAUSES_MAX, " effects");
    if uses.len() > 0 {
        warnings.push(format!(
            "there was no time to try {}",
            some_of(uses, NAMED_MAX)
        ));
    }
    warnings
}

/// Why this would not work in the copy of `caller`.
async fn problems(app: &App, caller: &Caller, used: &ContentUse) -> Vec<String> {
    match used {
        ContentUse::Install(machine) => of_install(app, caller, machine).await,
        ContentUse::Job(order) => of_job(app, caller, order).await,
        ContentUse::Token(token, order) => {
            caller.read_written(app, |state| of_token(state, token, order))
        }
    }
}

async fn of_install(app: &App, caller: &Caller, machine: &Machine) -> Vec<String> {
    let maker = Cases::new(app);
    let (mut problems, cases) = caller.read_written(app, |state| {
        let missing = match state.bootenv(&machine.bootenv) {
            Some(bootenv) => state.lacking(bootenv, Some(machine)),
            None => vec!["the bootenv no longer exists".to_owned()],
        };
        (
            missing,
            maker.of(&Overlay::none(state).trying_bootenvs(), vec![machine]),
        )
    });
    problems.extend(
        try_out(cases)
            .await
            .failures
            .iter()
            .map(TrialFailure::for_machine),
    );
    problems
}

async fn of_job(app: &App, caller: &Caller, order: &JobOrder) -> Vec<String> {
    let plan = caller.read_written(app, |state| {
        state.plan(order, &caller.access.actor, state.time())
    });
    let mut problems: Vec<String> = plan.obstacles.keys().cloned().collect();
    if let Ok(keyring) = app.cluster.keyring() {
        match try_scripts(app, caller, &keyring, &plan, &mut Doubts::new()).await {
            Ok((_, errors)) => problems.extend(errors.into_keys()),
            Err(problem) => problems.push(problem.detail),
        }
    }
    problems
}

fn of_token(state: &State, token: &Token, order: &JobOrder) -> Vec<String> {
    let Some(permissions) = Permissions::of_token(state, token) else {
        return Vec::new();
    };
    let mut job = state
        .plan(order, &Actor(token.user.clone()), state.time())
        .job;
    tokens::narrow(&permissions, state, &mut job);
    let permitted = permit::check(
        &permissions,
        state,
        &JobCommand::Order(order.clone()).into(),
    );
    let refusal = permitted
        .and_then(|()| tokens::check(&permissions, state, &job))
        .err();
    Vec::from_iter(refusal.map(|problem| format!("it is refused: {}", problem.detail)))
}

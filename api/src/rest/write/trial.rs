//! Tries out a write before it is made, so that it does not break templates of machines unnoticed.

pub mod insight;
mod own_input;

use std::collections::{BTreeMap, BTreeSet};

use muster_render::kernel::Loaders;
use muster_render::template::trial::{Overlay, TrialCase, TrialFailure, Tried, run};
use muster_render::template::{self, NodeView};
use muster_site::{prepare, view, visible};
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{Bootenv, DiskChoice, Machine, Medium, Object, ObjectKind};
use muster_storage::{Rejection, State};
use muster_types::query::Force;
use muster_types::values::to_json;
use muster_types::writes::{RenderFailure, Trial};
use muster_types::{Code, Problem};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{rejected, second_server};
use crate::App;

/// How many failures an answer lists.
const TOLD_MAX: usize = 20;

const HIDDEN_FILE: &str = "a file that it needs is missing or outdated, and somebody who may read the whole site sees which";

/// The result of trying out a write.
#[derive(Clone, Debug)]
pub struct WriteTrialReport {
    tried: Tried,
    /// Machines that the write concerns.
    concerned: usize,
}

impl WriteTrialReport {
    /// The result as answers show it.
    pub fn trial(&self) -> Trial {
        Trial {
            machines: self.tried.machines,
            of: self.concerned,
            texts: self.tried.texts,
            complete: self.tried.complete && self.tried.machines == self.concerned,
            failures: told(&self.tried.failures),
            warnings: self.warnings(),
        }
    }

    /// What the checks of bootenvs warn about.
    pub fn warnings(&self) -> Vec<String> {
        let told = self.tried.warnings.iter().take(TOLD_MAX);
        told.map(|(machine, text)| format!("machine `{machine}`: {text}"))
            .collect()
    }

    /// The problems of one of the machines. Empty if it was not tried.
    pub fn problems_of(&self, machine: &str) -> Vec<String> {
        let own = self.tried.failures.iter();
        own.filter(|failure| failure.machine == machine)
            .map(TrialFailure::for_machine)
            .collect()
    }
}

fn told<'a>(failures: impl IntoIterator<Item = &'a TrialFailure>) -> Vec<RenderFailure> {
    let told = failures.into_iter().take(TOLD_MAX);
    told.map(TrialFailure::shown).collect()
}

/// Tries out what will be written and deleted. `None` when that affects no machine.
///
/// # Errors
/// When templates render for a machine now and would no longer do so, unless the write is forced. Also when another
/// DHCP server answers where Muster would begin to hand out addresses.
pub async fn before_write(
    app: &App,
    permissions: &Permissions,
    written: &[Object],
    deleted: &[(ObjectKind, String)],
    Force { force }: Force,
) -> Result<Option<WriteTrialReport>, Problem> {
    second_server::check(app, written).await?;
    let rendered = |kind: ObjectKind| {
        matches!(
            kind,
            ObjectKind::Template
                | ObjectKind::Bootenv
                | ObjectKind::Machine
                | ObjectKind::Profile
                | ObjectKind::Param
                | ObjectKind::Subnet
                | ObjectKind::Content
        )
    };
    let mut kinds = written
        .iter()
        .map(Object::kind)
        .chain(deleted.iter().map(|(kind, _)| *kind));
    if !kinds.any(rendered) {
        return Ok(None);
    }
    let mut maker = Cases::new(app);
    let (cases, concerned, explained) = app.cluster.read(|state| {
        if written.is_empty() && deleted.iter().all(|(kind, key)| is_kept(state, *kind, key)) {
            return (Vec::new(), 0, BTreeSet::new());
        }
        let all = prepare::unpacked(written);
        let can_probe = !permissions.is_administrator() && insight::brings_code(state, &all);
        maker.masks = can_probe && !insight::reads_secrets(permissions);
        let overlay = Overlay::new(state, &all, &prepare::all_deleted(state, written, deleted));
        let (mut machines, count) =
            overlay.concerned(|it| permissions.sees(&AccessTarget::machine(it)));
        machines.retain(|it| !can_probe || insight::reads_values(permissions, state, it));
        let explained = machines
            .iter()
            .filter(|it| insight::sees_texts(permissions, state, it));
        let explained = explained.map(|it| it.name.clone()).collect();
        (maker.of(&overlay, machines), count, explained)
    });
    if concerned == 0 {
        return Ok(None);
    }
    let mut tried = try_out(cases).await;
    insight::conceal(permissions, &explained, |_| None, &mut tried);
    let failing: BTreeSet<&str> = tried
        .failures
        .iter()
        .map(|failure| failure.machine.as_str())
        .collect();
    if !failing.is_empty() && !force {
        let broken = broken(app, &maker, &failing).await;
        let failures = tried.failures.iter();
        let failures: Vec<&TrialFailure> = failures
            .filter(|failure| broken.contains(&failure.machine))
            .collect();
        if let Some(first) = failures.first() {
            let others = match broken.len() - 1 {
                0 => String::new(),
                count => format!(" and {count} others"),
            };
            let detail = format!(
                "templates would no longer render for machine `{}`{others}: {}: {}; fix this",
                first.machine, first.place, first.problem
            );
            return Err(Problem::new(Code::Unrenderable, detail)
                .advising(", or repeat the write with force")
                .with("failures", to_json(&told(failures))));
        }
    }
    Ok(Some(WriteTrialReport { tried, concerned }))
}

/// Whether the rules for content refuse to delete an object. Their reason helps more than that of a trial.
fn is_kept(state: &State, kind: ObjectKind, key: &str) -> bool {
    state.content_with(kind, key).is_some()
        || kind == ObjectKind::Content && state.user_of(kind, key).is_some()
}

/// Tries out what a machine would get during an install.
///
/// # Errors
/// When it could not boot the bootenv, unless the install is forced.
pub async fn before_install(
    app: &App,
    permissions: &Permissions,
    machine: &Machine,
    bootenv: &str,
    force: Force,
) -> Result<Option<WriteTrialReport>, Problem> {
    let (given, params) = (TriedMachine::Given(machine), BTreeMap::new());
    let tried = before_install_with(
        app,
        permissions,
        given,
        bootenv,
        &params,
        ClaimParams::Used,
        force,
    )
    .await;
    // Nobody should repair a bootenv only to learn that the machine must not be installed.
    tried.map_err(|problem| {
        app.cluster
            .read(|state| lock_problem(permissions, state, machine))
            .unwrap_or(problem)
    })
}

fn lock_problem(permissions: &Permissions, state: &State, machine: &Machine) -> Option<Problem> {
    let rejection = Rejection::Locked {
        machine: machine.name.clone(),
        reason: state.lock(machine.uuid)?.reason.clone(),
    };
    Some(rejected::problem(permissions, state, rejection))
}

/// The machine for which a bootenv is tried.
#[derive(Clone, Copy, Debug)]
pub enum TriedMachine<'a> {
    /// The one with this UUID.
    Stored(Uuid),
    /// This one, which need not exist yet.
    Given(&'a Machine),
}

/// As [`before_install`], for a machine that is about to get these params.
pub async fn before_install_with(
    app: &App,
    permissions: &Permissions,
    machine: TriedMachine<'_>,
    bootenv: &str,
    params: &BTreeMap<String, Value>,
    claim_params: ClaimParams,
    Force { force }: Force,
) -> Result<Option<WriteTrialReport>, Problem> {
    // The order itself is refused if the bootenv does not exist or gives the machine no OS.
    if force
        || !app
            .cluster
            .read(|state| state.bootenv(bootenv).is_some_and(Bootenv::provides_os))
    {
        return Ok(None);
    }
    let Some((machine, problems, tried)) =
        try_bootenv(app, permissions, machine, bootenv, params, claim_params).await?
    else {
        return Ok(None);
    };
    let told = problems.get(..TOLD_MAX).unwrap_or(&problems);
    let reasons = match told {
        [] => {
            let concerned = tried.machines;
            return Ok(Some(WriteTrialReport { tried, concerned }));
        }
        [only] => format!(" {only}; fix this"),
        several => format!("\n  - {}\nfix these", several.join("\n  - ")),
    };
    let detail = format!("machine `{machine}` could not boot bootenv `{bootenv}`:{reasons}");
    Err(Problem::new(Code::Unrenderable, detail)
        .advising(", or repeat the request with force")
        .with("problems", json!(told)))
}

/// Whether a machine boots with the params of its claim.
#[derive(Clone, Copy, Debug)]
pub enum ClaimParams {
    /// As in an install, or in a job of its holder.
    Used,
    /// As in a `boot` step of another user's job.
    Ignored,
}

/// The name of a machine, why it could not boot a bootenv, and what was tried. `None` if either does not exist. The
/// machine is tried with `params` before its own.
pub async fn try_bootenv(
    app: &App,
    permissions: &Permissions,
    machine: TriedMachine<'_>,
    bootenv: &str,
    params: &BTreeMap<String, Value>,
    claim_params: ClaimParams,
) -> Result<Option<(String, Vec<String>, Tried)>, Problem> {
    let cases = Cases::new(app);
    let prepared = app.cluster.read(|state| {
        let mut machine = match machine {
            TriedMachine::Stored(uuid) => state.machine_with_uuid(uuid)?.clone(),
            TriedMachine::Given(machine) => machine.clone(),
        };
        bootenv.clone_into(&mut machine.bootenv);
        machine.params.extend(params.clone());
        let bootenv = state.bootenv(bootenv)?;
        let mut missing = state.lacking(bootenv, Some(&machine));
        let medium = state.medium_of(&bootenv.name, Some(&machine));
        missing.extend(medium.and_then(outdated));
        if !missing.is_empty() && !visible::site(permissions) {
            missing = vec![HIDDEN_FILE.to_owned()];
        }
        let choice = state
            .inventory(machine.uuid)
            .filter(|_| bootenv.installs)
            .map(|it| state.disk_choice(&machine, &bootenv.name, &it.sighting));
        if let Some(DiskChoice::Stops(why)) = choice {
            let sees =
                visible::site(permissions) || insight::sees_texts(permissions, state, &machine);
            missing.push(if sees {
                why
            } else {
                "its disks do not fit the param `install-disk` or `install-storage`".to_owned()
            });
        }
        if bootenv.kernel.is_none() && bootenv.os.is_none() {
            missing.push("the bootenv has no kernel".to_owned());
        }
        if bootenv.provides_os() {
            let new_claim = matches!(claim_params, ClaimParams::Ignored).then_some(params);
            let conflicts = state.address_conflicts_of_install(&machine, new_claim);
            let conflicts = conflicts.iter();
            missing.extend(conflicts.map(|it| visible::address_conflict(permissions, it)));
        }
        // Without a claim, the install takes the machine out of its pool.
        let is_for_holder =
            matches!(claim_params, ClaimParams::Ignored) || state.claim_of(machine.uuid).is_some();
        if bootenv.installs && is_for_holder {
            missing.extend(
                state.why_passphrase_is_withheld(&machine, |name| params.contains_key(name)),
            );
        }
        // Who reads the site sees the same reasons in the problems of a machine.
        let explains =
            visible::site(permissions) || insight::sees_texts(permissions, state, &machine);
        // The trial checks arguments that are a template.
        if !bootenv.kernel_args.contains('{') {
            let loaders = Loaders::of(state, bootenv, &machine, cases.node.address);
            let problem = loaders.problem(&bootenv.kernel_args);
            missing.extend(problem.map(|why| match explains {
                true => why,
                false => "its kernel arguments cannot be used".to_owned(),
            }));
        }
        let overlay = match claim_params {
            ClaimParams::Used => Overlay::none(state),
            ClaimParams::Ignored => Overlay::without_claims(state),
        };
        let texts = cases.of(&overlay.trying_bootenvs(), vec![&machine]);
        let mut findings = state.check_install(&machine, bootenv, |name| {
            state.plain_param(Some(&machine), name)
        });
        let unerased = findings
            .unerased
            .as_deref()
            .map(view::coming_release_failure);
        findings.errors.extend(unerased);
        Some((machine.name, missing, texts, findings, explains))
    });
    let Some((machine, missing, texts, findings, explains)) = prepared else {
        return Ok(None);
    };
    let mut tried = try_out(texts).await;
    tried.add_findings(&machine, findings);
    insight::conceal(
        permissions,
        &BTreeSet::from_iter(explains.then(|| machine.clone())),
        |line| own_input::shown(line, params),
        &mut tried,
    );
    let has_checks = |state: &State| state.bootenv(bootenv).is_some_and(|it| it.checks.is_some());
    if !tried.complete && app.cluster.read(has_checks) {
        let detail = "this node is too busy to check the request; try again";
        return Err(Problem::new(Code::Unavailable, detail));
    }
    let failures = tried.failures.iter().map(TrialFailure::for_machine);
    let problems: Vec<String> = missing.into_iter().chain(failures).collect();
    Ok(Some((machine, problems, tried)))
}

/// Why an installer would not work with its mirror, and the command that fetches a newer one.
fn outdated(medium: &Medium) -> Option<String> {
    let advice = muster_input::outdated_advice(medium, medium.outdated.as_ref()?);
    Some(format!("medium `{}` {advice}", medium.name))
}

/// Those of these machines for which templates render now. The write would break them.
async fn broken(app: &App, cases: &Cases, failing: &BTreeSet<&str>) -> BTreeSet<String> {
    let (cases, mut well) = app.cluster.read(|state| {
        let machines: Vec<&Machine> = failing
            .iter()
            .filter_map(|name| state.machine(name))
            .filter(|machine| {
                state
                    .problems(&Object::Machine((*machine).clone()))
                    .is_empty()
            })
            .collect();
        let names = machines.iter().map(|machine| machine.name.clone());
        let well: BTreeSet<String> = names.collect();
        (cases.of(&Overlay::none(state), machines), well)
    });
    let tried = try_out(cases).await;
    for failure in &tried.failures {
        well.remove(&failure.machine);
    }
    well
}

/// The problems of the templates of a machine as it is. Empty if they cannot be tried now.
pub async fn problems_of(app: &App, machine: &str) -> Vec<String> {
    let cases = Cases::new(app);
    let cases = app.cluster.read(|state| {
        let machine = state.machine(machine);
        cases.of(&Overlay::none(state), machine.into_iter().collect())
    });
    if cases.is_empty() {
        return Vec::new();
    }
    let tried = try_out(cases).await;
    tried
        .failures
        .iter()
        .map(TrialFailure::for_machine)
        .collect()
}

/// Why a machine would be held because of a file that it fetches. `None` if that cannot be tried now.
pub async fn problem_of_files(app: &App, machine: &str) -> Option<String> {
    let cases = Cases::new(app);
    let case = app.cluster.read(|state| {
        let machine = state.machine(machine)?;
        let keyring = cases.keyring.as_ref();
        Overlay::none(state).files(machine, &cases.node, &cases.nodes, keyring)
    })?;
    let tried = try_out(vec![case]).await;
    tried.failures.first().map(TrialFailure::for_machine)
}

/// The data for all cases of a trial.
pub struct Cases {
    node: NodeView,
    nodes: Vec<NodeView>,
    keyring: Option<muster_raft::Keyring>,
    /// Whether templates get placeholders for secrets.
    masks: bool,
}

impl Cases {
    pub fn new(app: &App) -> Self {
        let (node, nodes) = template::nodes_for(&app.cluster, None);
        Self {
            node,
            nodes,
            keyring: app.cluster.keyring().ok(),
            masks: false,
        }
    }

    pub fn of(&self, overlay: &Overlay<'_>, machines: Vec<&Machine>) -> Vec<TrialCase> {
        let keyring = self.keyring.as_ref();
        let case = |machine| overlay.case(machine, &self.node, &self.nodes, keyring);
        let mut cases: Vec<TrialCase> = machines.into_iter().filter_map(case).collect();
        if self.masks {
            cases.iter_mut().for_each(TrialCase::mask);
        }
        cases
    }
}

/// Renders all cases. If the node has no time for them, nothing counts as tried.
pub async fn try_out(cases: Vec<TrialCase>) -> Tried {
    if cases.is_empty() {
        return Tried::done();
    }
    template::on_pool(|| run(cases)).await.unwrap_or_default()
}

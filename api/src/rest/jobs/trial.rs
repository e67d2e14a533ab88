//! Tries the scripts and bootenvs of an order, so that a mistake shows now, and not on the tenth machine.

use std::collections::{BTreeMap, BTreeSet};

use muster_raft::Keyring;
use muster_render::template::{self, GroupCache, Previewed, RenderContext, StepScript, nodes_for};
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::model::{self, Job, Machine, Run, StepWork, Task};
use muster_storage::state::JobPlan;
use muster_types::Problem;
use muster_types::jobs::{Preview, PreviewStep};

use crate::App;
use crate::rest::write::Caller;
use crate::rest::write::trial::{self, ClaimParams};

/// The most scripts that are rendered for one order.
const TRIED_MAX: usize = 500;

/// How many of them are rendered together. Machines that boot meanwhile must get their turns.
const TRIED_AT_ONCE: usize = 10;

/// The most machines for which the bootenvs of an order are tried.
const BOOTS_TRIED_MAX: usize = 50;

/// What may be a mistake, each with a machine that it was seen for.
pub type Doubts = BTreeMap<String, String>;

/// Why scripts do not render, each with the machines that it is about.
pub type ScriptErrors = BTreeMap<String, Vec<String>>;

/// One script of one machine.
struct WantedScript<'a> {
    /// It stands at the step of the script.
    run: Run,
    machine: &'a Machine,
    task: &'a Task,
}

/// Renders the scripts of some machines, and returns them with the errors of those that fail. A step with `one` is
/// offered to the machines by name, so it is only a doubt if it fails for a machine behind one for which it renders.
/// A mistake in a template that many tasks include is named only for the first, so that it buries no other mistake.
pub async fn try_scripts(
    app: &App,
    caller: &Caller,
    keyring: &Keyring,
    plan: &JobPlan,
    doubts: &mut Doubts,
) -> Result<(Vec<Preview>, ScriptErrors), Problem> {
    let (job, runs) = (&plan.job, plan.runs.as_slice());
    let is_shown = caller.dry_run.is_some();
    let chosen = caller.read_written(app, |state| chosen(state, job, runs, is_shown));
    let mut wanted = Vec::new();
    for (run, machine) in &chosen {
        for (step, _) in job.steps_of(run) {
            if let Some(task) = job.task(step) {
                let run = Run {
                    step,
                    ..Run::clone(run)
                };
                wanted.push(WantedScript { run, machine, task });
            }
        }
    }
    let mut scripts = BTreeMap::new();
    let (mut errors, mut reported) = (ScriptErrors::new(), BTreeSet::new());
    let group_cache = GroupCache::default();
    for piece in wanted.chunks(TRIED_AT_ONCE) {
        let results = render(app, caller, keyring, (job, runs), &group_cache, piece).await?;
        for (WantedScript { run, task, .. }, result) in piece.iter().zip(results) {
            match result {
                Ok(Previewed { script, lacking }) => {
                    scripts.insert((run.machine, run.step), script);
                    let is_asked =
                        |name: &&String| job.conditions(run.step).any(|it| it.contains(*name));
                    for name in lacking.iter().filter(|it| !is_asked(it)) {
                        let why = format!(
                            "task `{}` fails if its condition is true, because param `{name}` has no value",
                            task.name
                        );
                        doubts.entry(why).or_insert_with(|| run.name.clone());
                    }
                }
                Err(problem) => {
                    let Some(why) = obstacle(task, &problem) else {
                        continue;
                    };
                    let has_rendered = scripts.keys().any(|(_, step)| *step == run.step);
                    if job.is_one(run.step) && has_rendered {
                        let why = format!("if it is chosen for a step with `one`: {why}");
                        doubts.entry(why).or_insert_with(|| run.name.clone());
                    } else if problem.template.is_none()
                        || reported.insert((run.machine, problem.to_string()))
                    {
                        add_once(errors.entry(why).or_default(), &run.name);
                    }
                }
            }
        }
    }
    let preview = |(run, _): &(&Run, Machine)| {
        let steps = job.steps_of(run).map(|(step, _)| PreviewStep {
            step,
            script: scripts.get(&(run.machine, step)).cloned().flatten(),
        });
        Preview {
            machine: run.name.clone(),
            disks: run.disks.clone(),
            steps: steps.collect(),
        }
    };
    Ok((chosen.iter().map(preview).collect(), errors))
}

/// All that blocks an order, in one text. The errors of scripts come first, because a script can name the cause of the
/// other obstacles, such as a wrong label.
pub fn refusal(plan: &mut JobPlan, errors: ScriptErrors) -> Option<String> {
    let others = plan.refusal();
    plan.obstacles = errors;
    let Some(first) = plan.refusal() else {
        return others;
    };
    let without_heading = others.iter().flat_map(|text| text.lines().skip(1));
    Some(without_heading.fold(first, |text, line| text + "\n" + line))
}

async fn render(
    app: &App,
    caller: &Caller,
    keyring: &Keyring,
    (job, runs): (&Job, &[Run]),
    group_cache: &GroupCache,
    piece: &[WantedScript<'_>],
) -> Result<Vec<Result<Previewed, template::Problem>>, Problem> {
    let (node, nodes) = nodes_for(&app.cluster, None);
    // A script may describe thousands of machines, so writes get a turn after each.
    let previews = Vec::from_iter(piece.iter().map(|wanted| {
        caller.read_written(app, |state| {
            let context = RenderContext {
                machine: Some(wanted.machine),
                node: node.clone(),
                nodes: nodes.clone(),
                token: None,
                client: None,
            };
            let script = StepScript {
                job,
                run: &wanted.run,
                task: wanted.task,
                is_preview: true,
                group_cache,
            };
            script.preview(caller.permissions(), runs.iter(), state, &context, keyring)
        })
    }));
    Ok(template::on_pool(|| template::preview_all(previews)).await?)
}

/// None for a param in `needs`, which is an obstacle already.
fn obstacle(task: &Task, problem: &template::Problem) -> Option<String> {
    let advice = match &problem.param {
        Some(name) if task.needs.contains(name) => return None,
        Some(name) => format!("; set it, or give the job the param {name}=VALUE"),
        None => String::new(),
    };
    let why = problem.to_string();
    Some(format!(
        "task `{}`: {}{advice}",
        task.name,
        why.trim_end_matches('.')
    ))
}

/// A task may stand in several steps of a machine.
fn add_once(machines: &mut Vec<String>, name: &str) {
    if machines.last().is_none_or(|last| last != name) {
        machines.push(name.to_owned());
    }
}

/// The machines whose scripts are tried, in the order of their names. Of a large job that is one of each kind, and
/// for a dry run as many more as there is room for.
fn chosen<'a>(
    state: &State,
    job: &Job,
    runs: &'a [Run],
    is_shown: bool,
) -> Vec<(&'a Run, Machine)> {
    let scripts = (0..job.steps.len()).filter_map(|step| job.task(step));
    let room = (TRIED_MAX / scripts.count().max(1)).max(1);
    let mut kinds = BTreeSet::new();
    let all = runs
        .iter()
        .filter_map(|run| Some((run, state.machine_with_uuid(run.machine)?)));
    let (mut first, others): (Vec<_>, Vec<_>) = all.partition(|(run, it)| {
        let steps = Vec::from_iter(job.steps_of(run).map(|(step, _)| step));
        let names = Vec::from_iter(
            it.params
                .keys()
                .chain(it.sealed.keys())
                .chain(it.labels.keys()),
        );
        kinds.insert((steps, &it.profiles, names))
    });
    first.extend(others.into_iter().filter(|_| is_shown));
    first.truncate(room);
    first.sort_by(|(one, _), (other, _)| one.name_order().compare(&one.name, &other.name));
    first
        .into_iter()
        .map(|(run, machine)| (run, machine.clone()))
        .collect()
}

/// Adds to the obstacles of the plan why machines could not boot the bootenvs of their steps. For a step with a
/// condition, or one that an earlier machine will do, that is only a doubt, as are the warnings of an install.
pub async fn try_bootenvs(
    app: &App,
    caller: &Caller,
    plan: &mut JobPlan,
    doubts: &mut Doubts,
) -> Result<(), Problem> {
    let mut taken = BTreeSet::new();
    for run in plan.runs.iter().take(BOOTS_TRIED_MAX) {
        let is_steered = app
            .cluster
            .read(|state| state.claim_steers(&plan.job, state.machine_with_uuid(run.machine)));
        for (bootenv, is_boot_step, is_certain) in bootenvs_of(&plan.job, run, &mut taken) {
            let claim_params = match is_boot_step && !is_steered {
                true => ClaimParams::Ignored,
                false => ClaimParams::Used,
            };
            let params = BTreeMap::new();
            let tried = trial::try_bootenv(
                app,
                caller.permissions(),
                trial::TriedMachine::Stored(run.machine),
                bootenv,
                &params,
                claim_params,
            )
            .await?;
            let (_, mut problems, tried) = tried.unwrap_or_default();
            for (machine, warning) in tried.warnings.into_iter().filter(|_| !is_boot_step) {
                let why = format!("bootenv `{bootenv}`: {warning}");
                doubts.entry(why).or_insert(machine);
            }
            if is_boot_step {
                let lacking = |state: &State| lacking_agent(state, run.machine, bootenv);
                problems.extend(app.cluster.read(lacking));
            }
            for why in problems {
                let why = format!("bootenv `{bootenv}`: {why}");
                if is_certain {
                    add_once(plan.obstacles.entry(why).or_default(), &run.name);
                } else {
                    doubts.entry(why).or_insert_with(|| run.name.clone());
                }
            }
        }
    }
    Ok(())
}

/// The bootenvs of a machine's steps. With each: whether its step is `boot`, and whether the machine is sure to boot it.
/// `taken` are the steps with `one` that an earlier machine has.
fn bootenvs_of<'a>(
    job: &'a Job,
    run: &'a Run,
    taken: &mut BTreeSet<usize>,
) -> BTreeSet<(&'a String, bool, bool)> {
    // A task that keeps outputs changes the params.
    let keeps_nothing = |number| job.task(number).is_none_or(|it| it.kept().next().is_none());
    let mut bootenvs = BTreeSet::new();
    for (number, step) in job.steps_of(run).take_while(|(it, _)| keeps_nothing(*it)) {
        let is_first = !job.is_one(number) || taken.insert(number);
        let is_certain = is_first && job.conditions(number).next().is_none();
        bootenvs.extend(match &step.work {
            StepWork::Install(name) => Some((name, false, is_certain)),
            StepWork::Boot(name) if name != model::LOCAL => Some((name, true, is_certain)),
            _ => None,
        });
    }
    bootenvs
}

/// What may be a mistake in an order, and may be meant.
pub fn warnings(
    permissions: &Permissions,
    state: &State,
    plan: &JobPlan,
    doubts: Doubts,
) -> Vec<String> {
    let mut all = steps_left_out(plan);
    all.extend(installs_with_claim(state, plan));
    all.extend(waits_for_passphrase(state, plan));
    all.extend(super::claim_params::warnings(permissions, state, plan));
    all.extend(muster_site::prepare::step_warnings(state, plan));
    all.extend(
        doubts
            .iter()
            .map(|(why, machine)| format!("{machine}: {why}")),
    );
    all
}

/// An install is for the holder, so it gets the claim's params also in the job of another user.
fn installs_with_claim(state: &State, JobPlan { job, runs, .. }: &JobPlan) -> Option<String> {
    let is_steered = |run: &&Run| {
        let claim = state
            .claim_of(run.machine)
            .filter(|claim| claim.user != job.ordered_by);
        claim.is_some_and(|claim| !claim.params.is_empty() || !claim.sealed.is_empty())
            && job
                .steps_of(run)
                .any(|(_, step)| matches!(step.work, StepWork::Install(_)))
    };
    let name = &runs.iter().find(is_steered)?.name;
    Some(format!(
        "claimed machines are installed with their holders' keys, user data and params; see `muster machines params {name}`"
    ))
}

fn steps_left_out(JobPlan { job, runs, .. }: &JobPlan) -> Vec<String> {
    let mut left_out = BTreeMap::from_iter(job.steps.iter().enumerate());
    for run in runs {
        if left_out.is_empty() {
            break;
        }
        for (number, _) in job.steps_of(run) {
            left_out.remove(&number);
        }
    }
    let warning = |(number, step): (usize, &model::JobStep)| {
        let lacks = match job.conditions(number).next() {
            Some(_) => "fits `on` and `when` of",
            None => "has the labels for",
        };
        format!(
            "no machine {lacks} step {} ({}), so it is left out",
            number + 1,
            step.work
        )
    };
    left_out.into_iter().map(warning).collect()
}

/// Names the machines that a step would restart into a prompt for their passphrase.
fn waits_for_passphrase(state: &State, plan: &JobPlan) -> Option<String> {
    const NAMED: usize = 5;
    let runs = plan
        .runs
        .iter()
        .filter(|run| state.restarts_into_passphrase(&plan.job, run));
    let names = Vec::from_iter(runs.map(|run| run.name.clone()));
    (!names.is_empty()).then(|| {
        format!(
            "{}: after a restart by this job, somebody has to type the passphrase of the encrypted disks at the console; \
             to restart without a person, set the param `install-unlock` and install again",
            muster_storage::listing::some_of(&names, NAMED)
        )
    })
}

/// The problem if a machine would have no agent in this bootenv.
fn lacking_agent(state: &State, machine: uuid::Uuid, bootenv: &str) -> Option<String> {
    let machine = state.machine_with_uuid(machine);
    let of_medium = || Some(state.medium_of(bootenv, machine)?.arch);
    let arch = state
        .arch_of(machine)
        .or_else(of_medium)
        .unwrap_or_default();
    let upload = muster_render::agent::upload_command(arch);
    (!muster_render::agent::exists(state, arch))
        .then(|| format!("it would have no agent; run `{upload}`"))
}

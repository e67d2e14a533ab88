//! Finds the params of an order that would have no effect, or only a part of the effect that their sender expects.

use muster_render::template::params_named_by;
use muster_storage::State;
use muster_storage::model::{Content, Job, ObjectKind, Param, StepWork, Workflow};
use muster_storage::state::JobPlan;
use muster_types::Problem;
use muster_types::nearest::{is_misspelling, nearest};

/// A param that every script gets, though it is not declared.
const NO_PROXY: &str = "no-proxy";

/// The pack that declares the params of all built-in installers.
const COMMON: &str = "common";

/// The texts of a job in which a step can name a param.
struct StepTexts(Vec<String>);

impl StepTexts {
    fn of(state: &State, plan: &JobPlan) -> Self {
        let mut texts = Vec::from_iter(plan.step_params.iter().cloned());
        texts.push(NO_PROXY.to_owned());
        for task in plan.job.tasks.values() {
            let others = task
                .needs
                .iter()
                .chain(&task.profile)
                .chain(task.groups.values());
            texts.extend(others.chain([&task.script]).cloned());
            texts.extend(params_named_by(state, task));
        }
        // Conditions, selectors and limits can name params too.
        for workflow in plan
            .workflows
            .iter()
            .filter_map(|it| state.get::<Workflow>(it))
        {
            let steps = workflow.steps.iter().chain(&workflow.always);
            texts.extend(steps.map(|it| {
                serde_json::json!([it.when, it.on, it.at_once, it.delegate_to]).to_string()
            }));
        }
        Self(texts)
    }

    fn name(&self, param: &str) -> bool {
        let is_in_name = |sign: char| sign.is_ascii_alphanumeric() || "_-".contains(sign);
        let has = |text: &String| {
            text.match_indices(param).any(|(start, _)| {
                let (before, after) = (&text[..start], &text[start + param.len()..]);
                !before.ends_with(is_in_name) && !after.starts_with(is_in_name)
            })
        };
        self.0.iter().any(has)
    }

    /// The declared params that they name.
    fn declared<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a str> {
        let all = state.all::<Param>().map(|param| param.name.as_str());
        all.filter(|name| self.name(name))
    }
}

/// Refuses a param that is misspelt or meant for an install. Returns warnings about the others that no step names.
pub fn check(state: &State, plan: &JobPlan) -> Result<Vec<String>, Problem> {
    let job = &plan.job;
    let of_order = job.params.keys().chain(job.sealed.keys());
    let texts = match of_order.clone().next() {
        Some(_) => StepTexts::of(state, plan),
        None => StepTexts(Vec::new()),
    };
    let mut warnings = Vec::new();
    for name in of_order.clone() {
        if texts.name(name) || state.param(name).is_some() {
            continue;
        }
        let near = nearest(name, texts.declared(state));
        let advice = near.map(|near| format!("; did you mean `{near}`?"));
        let text = format!("no step names param `{name}`{}", advice.unwrap_or_default());
        // The job would run with the default of the param that was meant.
        if near.is_some_and(|near| is_misspelling(name, near)) {
            return Err(Problem::invalid("params", text));
        }
        warnings.push(text);
    }
    for (bootenv, of_step) in installs(job) {
        let mut given = of_order.clone().chain(of_step);
        let unreached = given.find(|name| is_for_installer(state, bootenv, name));
        let unnamed = of_order
            .clone()
            .find(|name| !texts.name(name) && !is_of_steps(state, job, name));
        if let Some(name) = unreached.or(unnamed) {
            let why = format!(
                "an `install` step gets only the params of its machine, so it would ignore `{name}`; set that with \
                 `muster params set`, and leave it out of the job"
            );
            return Err(Problem::invalid("params", why));
        }
    }
    Ok(warnings)
}

/// Whether the pack of a task of the job declares a param.
fn is_of_steps(state: &State, job: &Job, name: &str) -> bool {
    let mut packs = job
        .tasks
        .keys()
        .filter_map(|task| state.content_with(ObjectKind::Task, task));
    packs.any(|pack| pack.uses_param(name))
}

/// The bootenv of each install, with the params of its step.
fn installs(job: &Job) -> impl Iterator<Item = (&str, impl Iterator<Item = &String>)> {
    job.steps.iter().filter_map(|step| match &step.work {
        StepWork::Install(bootenv) => Some((bootenv.as_str(), step.params.keys())),
        _ => None,
    })
}

/// Whether a param chooses disks, or belongs to the packs of an installer.
fn is_for_installer(state: &State, bootenv: &str, name: &str) -> bool {
    let own_pack = state.content_with(ObjectKind::Bootenv, bootenv);
    // A site may keep its tasks in the pack of its bootenv.
    let own_pack = own_pack.filter(|pack| pack.names().all(|(kind, _)| kind != ObjectKind::Task));
    let mut packs = own_pack.into_iter().chain(state.get::<Content>(COMMON));
    state.disk_params().any(|param| param == name) || packs.any(|pack| pack.uses_param(name))
}

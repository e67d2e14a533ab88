//! `skip_unavailable`: which machines an order goes without. A job whose steps depend on the whole selection never runs
//! on a part of it.
//!
//! The node decides this before it proposes the order, so the log has an order for fewer machines, which lists the others.

use std::collections::{BTreeMap, BTreeSet};

use muster_raft::Cluster;
use muster_render::template::reads_job_machines;
use muster_site::liveness::AgentLiveness;
use muster_site::query::OutOfService;
use muster_site::view;
use muster_storage::State;
use muster_storage::model::{Job, Run, SkippedTarget, StepWork, Workflow, WorkflowStep};
use muster_storage::state::{JobPlan, Unavailable};
use muster_types::jobs::{SKIP_UNAVAILABLE, SkipReason, SkippedMachine};
use muster_types::liveness::AgentState;
use muster_types::{Code, Problem};
use uuid::Uuid;

const SILENT: &str = "its agent is silent; see `muster agent list`";
const FIRMWARE: &str = "it is getting firmware or BIOS settings, or another change through its BMC; see `muster machines power status MACHINE`";

/// For a repeated request whose job has no reason stored.
const FORGOTTEN: &str = "it was unavailable when the job was started";

/// The machines that an order goes without.
pub type Reasons = BTreeMap<Uuid, SkippedTarget>;

/// Which machines an order may go without.
pub struct Skipping {
    /// All that are unavailable.
    pub unavailable: bool,
    /// These in any case.
    pub named: BTreeSet<Uuid>,
}

/// The machines of a plan that must be skipped. Refuses a plan that needs all of them, or has no others.
pub async fn find(
    cluster: &Cluster,
    mut plan: JobPlan,
    skipping: &Skipping,
) -> Result<Reasons, Problem> {
    let steps = cluster.read(|state| steps_for_whole_selection(state, &plan));
    if !steps.is_empty() {
        let detail = format!(
            "`{}` depends on the whole selection, so it cannot skip unavailable machines:\n  {}\n\
             Run it without skipping, on exactly the machines that it should have.",
            plan.job.name,
            steps.join("\n  ")
        );
        return Err(Problem::of_field(Code::Invalid, SKIP_UNAVAILABLE, detail));
    }
    let liveness = AgentLiveness::gather(cluster, None).await;
    let mut found = cluster.read(|state| out_of_service(state, &plan, skipping));
    for machine in cluster.read(|state| silent(state, &plan, &liveness)) {
        found
            .entry(machine)
            .or_insert((SkipReason::AgentSilent, SILENT));
    }
    let mut reasons = Reasons::new();
    for Run { machine, name, .. } in &plan.runs {
        let is_named = skipping.named.contains(machine);
        let (reason, text) = match (found.remove(machine), plan.unavailable.get(machine)) {
            _ if !is_named && !skipping.unavailable => continue,
            (Some((reason, text)), _) => {
                plan.obstacles
                    .entry(text.to_owned())
                    .or_default()
                    .push(name.clone());
                (reason, text.to_owned())
            }
            (None, Some(why)) => (reason_of(*why), why.to_string()),
            (None, None) if is_named => (
                SkipReason::Unknown,
                "the request has left it out".to_owned(),
            ),
            (None, None) => continue,
        };
        let skipped = SkippedTarget {
            machine: *machine,
            name: name.clone(),
            reason: reason.to_string(),
            detail: text.replace("MACHINE", name),
        };
        reasons.insert(*machine, skipped);
    }
    if reasons.len() == plan.runs.len() {
        let refusal = plan.refusal().unwrap_or_default();
        let detail = format!("no machine is available, so {refusal}");
        return Err(Problem::new(Code::Conflict, detail));
    }
    Ok(reasons)
}

/// The machines that could take the job, and should not.
fn out_of_service(
    state: &State,
    plan: &JobPlan,
    skipping: &Skipping,
) -> BTreeMap<Uuid, (SkipReason, &'static str)> {
    let reason = |machine: Uuid| match OutOfService::of(state, machine).first().copied() {
        Some(out @ OutOfService::Maintenance) => Some((SkipReason::Maintenance, out.why())),
        // A retired machine is not unavailable: it may still have to be erased. Only a selector skips it.
        Some(out @ OutOfService::Retired) if skipping.named.contains(&machine) => {
            Some((SkipReason::Retired, out.why()))
        }
        Some(OutOfService::Retired) | None => state
            .is_being_serviced(machine)
            .then_some((SkipReason::Firmware, FIRMWARE)),
    };
    plan.runs
        .iter()
        .filter_map(|run| Some((run.machine, reason(run.machine)?)))
        .collect()
}

fn reason_of(why: Unavailable) -> SkipReason {
    match why {
        Unavailable::Locked => SkipReason::Locked,
        Unavailable::InJob(_) => SkipReason::InJob,
        Unavailable::Installing => SkipReason::Installing,
        Unavailable::NoAgent => SkipReason::NoAgent,
    }
}

/// The otherwise available machines that would wait in vain for their agents.
fn silent(state: &State, plan: &JobPlan, liveness: &AgentLiveness) -> Vec<Uuid> {
    let is_silent = |run: &Run| {
        let machine = state.machine_with_uuid(run.machine);
        machine.and_then(|machine| liveness.agent(state, machine).state) == Some(AgentState::Silent)
    };
    let runs = plan.runs.iter().filter(|run| {
        !plan.unavailable.contains_key(&run.machine)
            && needs_present_agent(&plan.job, run)
            && is_silent(run)
    });
    runs.map(|run| run.machine).collect()
}

/// Whether a machine needs its agent before any step that may start it anew.
fn needs_present_agent(job: &Job, run: &Run) -> bool {
    for (_, step) in job.steps_of(run) {
        match step.work {
            StepWork::Task(_) if step.delegate.is_some() => {}
            StepWork::Approve(_) | StepWork::BmcPassword => {}
            StepWork::Task(_) | StepWork::Reboot => return true,
            StepWork::Install(_)
            | StepWork::Boot(_)
            | StepWork::Power(_)
            | StepWork::Bios
            | StepWork::Firmware(_)
            | StepWork::Raid => {
                return false;
            }
        }
    }
    false
}

/// Names each step whose effect depends on which other machines the job has.
fn steps_for_whole_selection(state: &State, plan: &JobPlan) -> Vec<String> {
    let mut found = Vec::new();
    for name in &plan.workflows {
        let Some(workflow) = state.get::<Workflow>(name) else {
            continue;
        };
        for (list, steps) in [
            ("step", &workflow.steps),
            ("`always` step", &workflow.always),
        ] {
            for (number, step) in (1_usize..).zip(steps) {
                if let Some(field) = choosing_field(step) {
                    let runs = step.task.as_ref().or(step.workflow.as_ref());
                    let runs = runs.map(|name| format!(" ({name})")).unwrap_or_default();
                    found.push(format!(
                        "{list} {number}{runs} of workflow `{name}` has `{field}`"
                    ));
                }
            }
        }
    }
    // The command of `exec` is no template.
    for task in plan.job.tasks.values().filter(|_| !plan.job.is_inline) {
        if reads_job_machines(state, task) {
            let name = &task.name;
            found.push(format!(
                "task `{name}` reads `job.machines`, or `in_job` or `outputs` in a group"
            ));
        }
    }
    found
}

/// The field by which a step gives a role to some machines of the job.
fn choosing_field(step: &WorkflowStep) -> Option<&'static str> {
    let on = (!step.on.is_empty()).then_some("on");
    step.one.then_some("one").or(on)
}

/// What to add to the refusal of a plan, if it could go without the machines that block it.
pub fn advice(state: &State, plan: &JobPlan) -> &'static str {
    let has_others = (1..plan.runs.len()).contains(&plan.unavailable.len());
    if has_others && steps_for_whole_selection(state, plan).is_empty() {
        "\nTo run on the available machines only, repeat the request with skip_unavailable."
    } else {
        ""
    }
}

/// The requested machines that a job lacks, in the order of their names. Each comes with its key in the request.
pub fn skipped<'a>(
    state: &State,
    job: u64,
    requested: impl Iterator<Item = (Uuid, &'a String)>,
    reasons: &Reasons,
) -> Vec<SkippedMachine> {
    let recorded = state.job(job).into_iter().flat_map(|(job, _)| &job.skipped);
    let known = BTreeMap::from_iter(
        reasons
            .values()
            .chain(recorded)
            .map(|skipped| (skipped.machine, skipped)),
    );
    let mut by_name = BTreeMap::new();
    for (uuid, key) in requested.filter(|(uuid, _)| state.run_of(job, *uuid).is_none()) {
        let machine = state.machine_with_uuid(uuid);
        let name = machine.map_or(key, |machine| &machine.name);
        let entry = by_name
            .entry(name)
            .or_insert_with(|| match known.get(&uuid) {
                Some(skipped) => view::skipped_machine(skipped),
                None => SkippedMachine {
                    machine: name.clone(),
                    keys: Vec::new(),
                    reason: SkipReason::Unknown,
                    detail: FORGOTTEN.to_owned(),
                },
            });
        entry.keys.push(key.clone());
    }
    by_name.into_values().collect()
}

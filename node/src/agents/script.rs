//! Makes the script that an agent is to run, for its own machine or for another.

use std::collections::BTreeSet;
use std::net::IpAddr;

use muster_input::secrets::hidden_text;
use muster_render::template::{
    self, NO_PROXY, NodeView, PROXY, RenderContext, StepScript, nodes_for,
};
use muster_storage::command::StepReport;
use muster_storage::model::{Job, Run};
use muster_storage::{Revision, State};
use muster_types::agent::{Proxy, Script, Ticket};
use serde_json::Value;
use uuid::Uuid;

use super::{AgentRefusal, Agents, secrets};

const LOOPBACK: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

/// The script for which the agent of `worker` has this start, or the report that it does not render.
pub(super) async fn render(
    agents: &Agents,
    worker: Uuid,
    start: Revision,
    peer: Option<IpAddr>,
) -> Result<Result<Script, Box<StepReport>>, AgentRefusal> {
    let cluster = &agents.cluster;
    let keyring = cluster.keyring().map_err(AgentRefusal::unavailable)?;
    let (node, nodes) = nodes_for(cluster, peer);
    let prepared = cluster.read(|state| {
        let (job, run) = state.script_for(worker, start)?;
        let task = job.task(run.step)?;
        let context = RenderContext {
            machine: state.machine_with_uuid(run.machine),
            node,
            nodes,
            token: None,
            client: None,
        };
        let step = StepScript {
            job,
            run,
            task,
            is_preview: false,
            group_cache: &agents.group_cache,
        };
        let runs = state.runs(job.id).map(AsRef::as_ref);
        let (rendering, named) = step.prepare(runs, state, &context, &keyring);
        agents
            .logs
            .open(start.0, secrets::of_job(state, &keyring, run, worker));
        let script = Script {
            ticket: Ticket {
                job: job.id,
                start: start.0,
            },
            text: String::new(),
            secrets: named,
            timeout_secs: task.timeout().into(),
            unstoppable: task.unstoppable,
            takes_files: true,
            proxy: proxy(state, job, run, &context.nodes),
        };
        Some((run.machine, rendering, script))
    });
    let (machine, rendering, mut script) =
        prepared.ok_or_else(|| AgentRefusal::unavailable("the step has changed"))?;
    // A busy node is no reason for a step to fail. The agent asks again.
    let rendered = template::on_pool(|| rendering.run()).await;
    let problem = match rendered.map_err(AgentRefusal::unavailable)? {
        Ok(text) => {
            script.secrets.retain(|it| secrets::is_in(&text, it));
            return Ok(Ok(Script { text, ..script }));
        }
        Err(problem) => problem,
    };
    agents.logs.remove(start.0);
    let why = if script.secrets.is_empty() || problem.is_public() {
        // Whoever reads the job sees this, and it may quote a URL with a password.
        hidden_text(&problem.to_string())
    } else {
        let line = problem.line.unwrap_or(1);
        format!("line {line}; the reason is hidden, because it may have secrets")
    };
    Ok(Err(Box::new(StepReport {
        job: script.ticket.job,
        machine,
        start,
        message: format!("the script does not render: {why}"),
        ..StepReport::default()
    })))
}

/// The proxy of the machine on which the script runs, unless its step, its order or its task's profile says otherwise.
fn proxy(state: &State, job: &Job, run: &Run, nodes: &[NodeView]) -> Option<Proxy> {
    let step = job.steps.get(run.step)?;
    let worker = state.machine_with_uuid(run.worker());
    let profile = run.profile(run.step).and_then(|name| state.profile(name));
    let param = |name: &str| {
        let ordered = step.params.get(name).or(job.params.get(name));
        let of_profile = profile.and_then(|profile| profile.params.get(name));
        ordered
            .or(of_profile)
            .or_else(|| state.plain_param_in_job(job, worker, name))
    };
    let url = param(PROXY)?.as_str().filter(|it| !it.is_empty())?;
    let of_nodes = nodes.iter().map(|it| it.address);
    let of_members = state.members().map(|it| it.address);
    let of_services = state
        .virtual_ips()
        .into_iter()
        .map(|network| network.addr());
    let addresses = BTreeSet::from_iter(of_nodes.chain(of_members).chain(of_services));
    let mut except = Vec::from(LOOPBACK.map(str::to_owned));
    except.extend(addresses.iter().map(IpAddr::to_string));
    let further = match param(NO_PROXY) {
        Some(Value::Array(items)) => Vec::from_iter(items.iter().filter_map(Value::as_str)),
        Some(Value::String(text)) => Vec::from_iter(text.split(',')),
        _ => Vec::new(),
    };
    except.extend(further.into_iter().map(|it| it.trim().to_owned()));
    Some(Proxy {
        url: url.to_owned(),
        except,
    })
}

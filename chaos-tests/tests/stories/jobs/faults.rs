//! Never twice unseen: something dies at each moment of a step, and a counter on the machine shows at most one run.

use anyhow::{Context, Result, ensure};
use muster_chaos::faults::network;
use muster_chaos::lab::container::Container;
use muster_chaos::lab::wait_until;

use super::{JobSite, count, has, wait_for_line};
use crate::TIMEOUT;

const ASKING: &str = "kind: workflow\nname: asking\nsteps: [{task: gated}, {approve: 'Go on?'}]\n";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Moment {
    BeforeFence,
    /// The start is committed, and the script is on its way.
    AfterFence,
    InScript,
    BeforeReport,
    AfterReport,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Victim {
    /// The one that the agent calls.
    Node,
    Leader,
    Agent,
    Machine,
}

cases! {
    the_node_of_the_agent_dies_at_each_moment: dies_at_each_moment(Victim::Node);
    the_leader_dies_at_each_moment: dies_at_each_moment(Victim::Leader);
    the_agent_and_its_machine_die_at_each_moment: JobSite::run(1, 1, |site, machines| {
        [Victim::Agent, Victim::Machine].into_iter().try_for_each(|it| each_moment(site, &mut machines[0], it))
    });
}

fn dies_at_each_moment(victim: Victim) -> Result<()> {
    JobSite::run(3, 1, |site, machines| {
        each_moment(site, &mut machines[0], victim)
    })
}

fn each_moment(site: &JobSite, machine: &mut Container, victim: Victim) -> Result<()> {
    site.cluster.apply(ASKING)?;
    let moments = [
        Moment::BeforeFence,
        Moment::AfterFence,
        Moment::InScript,
        Moment::BeforeReport,
        Moment::AfterReport,
    ];
    moments.into_iter().try_for_each(|it| {
        one_step(site, machine, victim, it).with_context(|| format!("{victim:?} dies {it:?}"))
    })
}

fn one_step(site: &JobSite, machine: &mut Container, victim: Victim, moment: Moment) -> Result<()> {
    let cluster = &site.cluster;
    let node = match victim {
        Victim::Node => Some(wait_until("the agent to wait at a node", TIMEOUT, || {
            let calls = machine
                .host()
                .run("ss", &["-Htn", "state", "established"])?;
            Ok(cluster
                .nodes()
                .iter()
                .position(|it| calls.contains(&format!("{}:", it.address()))))
        })?),
        Victim::Leader => Some(cluster.wait_leader(TIMEOUT)?),
        _ => None,
    };
    let strike = |machine: &mut Container, now: Moment| match (node, victim) {
        _ if now != moment => Ok(()),
        (Some(node), _) => cluster
            .node(node)
            .kill()
            .and_then(|_| cluster.wait_leader(TIMEOUT))
            .map(drop),
        (_, Victim::Agent) => machine
            .shell("kill -KILL $(systemctl show --property MainPID --value muster-agent)")
            .map(drop),
        _ => machine.pull_plug().and_then(|()| machine.switch_on()),
    };
    let cut_at = |machine: &Container, now| {
        (now == moment)
            .then(|| network::cut(machine.host()))
            .transpose()
    };

    let cut = match moment {
        Moment::AfterFence => Some(network::cut_answers(machine.host(), 40_000)?),
        _ => cut_at(machine, Moment::BeforeFence)?,
    };
    let job = site.order("asking m1")?;
    match moment {
        Moment::BeforeFence => has(
            &site.wait_for(job, "ready")?.to_string(),
            "it waits for its agent",
        )?,
        _ => drop(site.wait_for(job, "running")?),
    }
    strike(machine, Moment::BeforeFence)?;
    strike(machine, Moment::AfterFence)?;
    drop(cut);
    if moment == Moment::AfterFence && node.is_none() {
        // Nobody can know that the script never came.
        site.wait_for(job, "interrupted")?;
        ensure!(
            count(machine, "/root/runs", job) == 0,
            "the new agent has got the script"
        );
        site.muster(&format!("jobs retry {job}"))?.ok()?;
    }
    wait_for_line(machine, "/root/runs", job)?;
    strike(machine, Moment::InScript)?;
    if (victim, moment) == (Victim::Machine, Moment::InScript) {
        let paused = site.wait_for(job, "interrupted")?;
        ensure!(paused["phase"] == "paused", "{paused:#}");
        has(
            &site.muster("events list --kind alert")?.ok()?.stdout,
            "job_paused",
        )?;
        site.muster(&format!("jobs skip {job}"))?.ok()?;
    } else {
        let cut = cut_at(machine, Moment::BeforeReport)?;
        machine.shell("touch /root/go")?;
        if cut.is_some() {
            let has_ending = || {
                Ok((!machine.file("/var/lib/muster-agent/step/ending").is_empty()).then_some(()))
            };
            wait_until("the script to end", TIMEOUT, has_ending)?;
        }
        strike(machine, Moment::BeforeReport)?;
    }
    site.wait_for(job, "asking")?;
    strike(machine, Moment::AfterReport)?;
    site.muster(&format!("jobs approve {job}"))?.ok()?;
    site.wait_for(job, "done")?;
    if count(machine, "/root/ends", job) > 0 {
        has(&site.text(&format!("jobs logs {job}"))?, "waiting\n")?;
    }
    if let Some(node) = node {
        cluster.node(node).start()?;
        cluster.wait_settled(TIMEOUT)?;
    }
    ensure!(
        count(machine, "/root/runs", job) == 1,
        "{}",
        machine.file("/root/runs")
    );
    Ok(())
}

//! Begins the orders that are due, takes the turns for their steps, and reports how they ended.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use metrics::counter;
use muster_bmc::Session;
use muster_bmc::order::{Ending, Fence, Firmware, NoTurn, Notes};
use muster_raft::Cluster;
use muster_storage::command::{Claimant, PowerCommand};
use muster_storage::model::{
    BmcChange, BmcIdentity, ChangeNote, Machine, Power, PowerOrder, PowerState, PowerStep, Reading,
    Step, Turn, iso_path,
};
use muster_storage::{NodeId, Revision, State, Timestamp};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::worker_limit::WorkerLimit;
use crate::readings;

const TICK: Duration = Duration::from_millis(200);

/// The most orders that a node works on at a time. Each has a socket.
const WORKING_MAX: usize = 1024;

/// For how long an order counts against its batch before it has sent anything. Slow and dead BMCs then no
/// longer hold up the others.
const FIRST_ANSWER: Duration = Duration::from_secs(1);

/// For how long a machine of a batch keeps its place after it is on, because it draws most current then.
const INRUSH: Duration = Duration::from_secs(3);

/// The time between two looks whether an order that is being worked on has a successor.
const SUPERSEDED: Duration = Duration::from_secs(2);

/// How often, and with which pause, a report is proposed.
const REPORTS: (u32, Duration) = (10, Duration::from_secs(1));

pub async fn run(cluster: &Cluster, limit: &WorkerLimit) {
    let (mut tasks, mut begun) = (JoinSet::new(), HashMap::new());
    loop {
        sleep(TICK).await;
        while tasks.try_join_next().is_some() {}
        begun.retain(|_, (_, task): &mut (Instant, tokio::task::AbortHandle)| !task.is_finished());
        if !super::is_in_charge(cluster) {
            continue;
        }
        let (now, age) = (cluster.now(), |machine| {
            begun.get(&machine).map(|(at, _)| at.elapsed())
        });
        let due =
            cluster.read(|state| due(state, now, age, WORKING_MAX.saturating_sub(begun.len())));
        for job in due {
            let machine = job.machine.uuid;
            let task = tasks.spawn(limit.clone().run(work(cluster.clone(), job)));
            begun.insert(machine, (Instant::now(), task));
        }
    }
}

struct Job {
    machine: Machine,
    power: Power,
    order: PowerOrder,
    firmware: Firmware,
}

/// The orders to begin now. `age` says for how long this node has worked on a machine, if it does.
fn due(
    state: &State,
    now: Timestamp,
    age: impl Fn(Uuid) -> Option<Duration>,
    most: usize,
) -> Vec<Job> {
    let (mut jobs, mut starting) = (Vec::new(), HashMap::<&str, u32>::new());
    let (begun, others): (Vec<_>, Vec<_>) = state
        .open_power_orders()
        .partition(|(it, _)| age(it.machine).is_some());
    for (power, order) in begun.into_iter().chain(others) {
        let age = age(power.machine);
        if age.is_some_and(|it| it >= FIRST_ANSWER) || power.turn.is_some_and(|it| it.is_kept(now))
        {
            continue;
        }
        if let Some(batch) = order.batch.as_ref().filter(|_| order.step.is_none()) {
            let count = starting.entry(&batch.name).or_default();
            if *count >= state.room_in(batch) {
                continue;
            }
            *count += 1;
        }
        if let Some(machine) = state
            .machine_with_uuid(power.machine)
            .filter(|_| age.is_none() && jobs.len() < most)
        {
            let firmware = firmware(state, machine);
            jobs.push(Job {
                machine: machine.clone(),
                power: power.clone(),
                order: order.clone(),
                firmware,
            });
        }
    }
    jobs
}

/// By the last loader that the machine fetched, or else by its hardware.
fn firmware(state: &State, machine: &Machine) -> Firmware {
    let mut facts = state
        .timeline(machine.uuid)
        .into_iter()
        .flat_map(|it| it.facts.iter().rev());
    let by_loader = facts.find_map(|fact| match &fact.step {
        Step::Loader { name } if name.to_lowercase().ends_with(".efi") => Some(Firmware::Uefi),
        Step::Loader { name } if name.ends_with("pxe") || name.ends_with(".0") => {
            Some(Firmware::Bios)
        }
        _ => None,
    });
    let inventory = state.inventory(machine.uuid);
    let by_hardware = match inventory.map(|it| it.sighting.hardware.firmware.as_str()) {
        Some("uefi") => Firmware::Uefi,
        Some("bios") => Firmware::Bios,
        _ => Firmware::Unknown,
    };
    by_loader.unwrap_or(by_hardware)
}

/// Where a BMC fetches the image or the ISO of an order. A virtual IP outlives this node, so it comes first.
fn file_url(state: &State, node: NodeId, machine: Uuid, order: &PowerOrder) -> Option<String> {
    let member = state.member(node)?;
    let shared = state
        .virtual_ips()
        .into_iter()
        .find(|network| network.contains(&member.address));
    let address = shared.map_or(member.address, |network| network.addr());
    // No query follows, because BMCs tell the type of a file by the end of its URL.
    let path = match order.change.as_deref() {
        Some(BmcChange::Firmware(update)) => match state.artifact(&update.artifact) {
            Some(image) => format!("/sha256/{}/{}", image.sha256, update.artifact),
            // The update gets no turn to be sent, but one that was sent must still be followed.
            None => String::new(),
        },
        _ => iso_path(machine),
    };
    Some(format!(
        "http://{}{path}",
        SocketAddr::new(address, member.boot_port)
    ))
}

/// Ends when a machine has a later order, or when this one is a change that has ended. The work on it may still wait for a
/// busy BMC or a long task.
async fn superseded(cluster: &Cluster, by: Claimant) {
    let is_over = |state: &State| {
        let last = state
            .power(by.machine)
            .and_then(|power| power.order.as_ref());
        last.is_some_and(|last| {
            last.order != by.order || last.change.is_some() && last.ended.is_some()
        })
    };
    while !cluster.read(is_over) {
        sleep(SUPERSEDED).await;
    }
}

async fn work(
    cluster: Cluster,
    Job {
        machine,
        power,
        order,
        firmware,
    }: Job,
) {
    let by = Claimant {
        machine: machine.uuid,
        order: order.order,
        node: cluster.node_id(),
        turn: None,
    };
    let mut fence = Quorum {
        cluster: &cluster,
        by,
    };
    let Some(url) = cluster.read(|state| file_url(state, by.node, by.machine, &order)) else {
        // This node was removed from the cluster.
        return;
    };
    let ending = match readings::target(&cluster, &machine) {
        Ok(target) => {
            let mut session = Session::new(target);
            let ending = tokio::select! {
                ending = Box::pin(session.carry_out(&mut fence, (&power, &order), firmware, &url)) => ending,
                () = superseded(&cluster, by) => None,
            };
            session.close().await;
            ending
        }
        Err(problem) => Some(Ending {
            problem: Some(problem.clone()),
            ..Ending::unstarted(&power, problem.detail)
        }),
    };
    let Some(Ending {
        phase,
        why,
        status,
        problem,
    }) = ending
    else {
        // The order is begun again when this task has ended.
        return sleep(REPORTS.1).await;
    };
    let state = status.as_ref().map(|it| (it.state, cluster.now()));
    if order.batch.is_some()
        && fence.by.turn.is_some()
        && state.is_some_and(|(it, _)| it == PowerState::On)
    {
        sleep(INRUSH).await;
    }
    let reading = (state.is_some() || problem.is_some()).then(|| Reading {
        machine: machine.uuid,
        address: machine.bmc.map(|it| it.address).unwrap_or_default(),
        state,
        identity: status
            .map(|it| readings::identity_to_report(&cluster, by.machine, &it.identity))
            .unwrap_or_default(),
        problem,
    });
    tracing::info!(machine = machine.name, action = %order.action, outcome = %phase, why, "a power action has ended");
    let report = PowerCommand::Report {
        by: fence.by,
        phase,
        why,
        reading,
    };
    for _ in 0..REPORTS.0 {
        if let Ok(outcome) = cluster
            .propose(cluster.own_proposal(report.clone().into()))
            .await
        {
            counter!(super::ORDERS, "outcome" => phase.to_string())
                .increment(outcome.result.is_ok().into());
            return cluster.applied(outcome.revision).await;
        }
        sleep(REPORTS.1).await;
    }
}

/// Takes turns by the log.
struct Quorum<'a> {
    cluster: &'a Cluster,
    by: Claimant,
}

impl Fence for Quorum<'_> {
    async fn take(&mut self, step: PowerStep, identity: &BmcIdentity) -> Result<(), NoTurn> {
        let take = PowerCommand::Take {
            by: self.by,
            step,
            identity: readings::identity_to_report(self.cluster, self.by.machine, identity),
        };
        self.by.turn = Some(self.commit(take).await?);
        Ok(())
    }
}

impl Notes for Quorum<'_> {
    async fn note(&mut self, note: ChangeNote) -> Result<(), NoTurn> {
        self.commit(PowerCommand::Note { by: self.by, note })
            .await
            .map(drop)
    }
}

impl Quorum<'_> {
    async fn commit(&self, command: PowerCommand) -> Result<Revision, NoTurn> {
        let proposed = self
            .cluster
            .propose(self.cluster.own_proposal(command.into()));
        let Ok(Ok(outcome)) = timeout(Duration::from_secs(Turn::SEND_SECS), proposed).await else {
            return Err(NoTurn::NotNow);
        };
        outcome.result?;
        Ok(outcome.revision)
    }
}

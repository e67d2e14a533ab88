//! Begins the orders and clean-ups that are due, and reports how the orders ended.

use std::collections::HashMap;
use std::time::Duration;

use metrics::counter;
use muster_bmc::order::{Firmware, OrderEnding};
use muster_bmc::{BmcSession, ImageSource};
use muster_raft::Cluster;
use muster_storage::command::{Claimant, PowerCommand};
use muster_storage::model::{
    LoginOutcome, Machine, Power, PowerAction, PowerOrder, PowerPhase, PowerState, TimelineStep,
};
use muster_storage::{State, Timestamp};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::cleanups;
use super::fence::{Quorum, RETRY_PAUSE, SUPERSEDED};
use super::worker_limit::WorkerLimit;
use crate::login::{self, NoLogin};
use crate::readings::{self, Findings};
use crate::{derived_passwords, drivers};

const TICK: Duration = Duration::from_millis(200);

/// The most orders that a node works on at a time. Each has a socket.
const WORKING_MAX: usize = 1024;

/// For how long an order counts against its batch before it has sent anything. Slow and dead BMCs then no
/// longer hold up the others.
const FIRST_ANSWER: Duration = Duration::from_secs(1);

/// For how long a machine of a batch keeps its place after it is on, because it draws most current then.
const INRUSH: Duration = Duration::from_secs(3);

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
        let room = WORKING_MAX.saturating_sub(begun.len());
        for cleanup in cluster
            .read(|state| cleanups::due(state, now, |machine| begun.contains_key(&machine), room))
        {
            let machine = cleanup.machine.uuid;
            let task = tasks.spawn(limit.clone().run(cleanup.run(cluster.clone())));
            begun.insert(machine, (Instant::now(), task));
        }
    }
}

struct PowerJob {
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
) -> Vec<PowerJob> {
    let (mut jobs, mut starting) = (Vec::new(), HashMap::<&str, u32>::new());
    let (begun, others): (Vec<_>, Vec<_>) = state
        .open_power_orders()
        .partition(|(it, _)| age(it.machine).is_some());
    for (power, order) in begun.into_iter().chain(others) {
        let age = age(power.machine);
        if age.is_some_and(|it| it >= FIRST_ANSWER)
            || power.due_cleanup().is_some()
            || power.turn.is_some_and(|it| it.is_kept(now))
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
            jobs.push(PowerJob {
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
        TimelineStep::Loader { name } if name.to_lowercase().ends_with(".efi") => {
            Some(Firmware::Uefi)
        }
        TimelineStep::Loader { name } if name.ends_with("pxe") || name.ends_with(".0") => {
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

async fn work(cluster: Cluster, job: PowerJob) {
    let PowerJob { machine, order, .. } = &job;
    let mut fence = Quorum::new(&cluster, machine.uuid, order.order);
    let Some((ending, login)) = carry_out(&cluster, &job, &mut fence).await else {
        // The order is begun again when this task has ended.
        return sleep(RETRY_PAUSE).await;
    };
    let has_news = ending.status.is_some() || ending.problem.is_some() || login.is_some();
    let reading =
        has_news.then(|| Findings::of_ending(&cluster, &ending, login).reading(&cluster, machine));
    let OrderEnding {
        phase, why, status, ..
    } = ending;
    if order.batch.is_some()
        && fence.by.turn.is_some()
        && status.is_some_and(|status| status.state == PowerState::On)
    {
        sleep(INRUSH).await;
    }
    tracing::info!(machine = machine.name, action = %order.action, outcome = %phase, why, "a power action has ended");
    let is_accepted = fence
        .report(PowerCommand::Report {
            by: fence.by,
            phase,
            why,
            reading,
        })
        .await;
    counter!(super::ORDERS, "outcome" => phase.to_string()).increment(is_accepted.into());
}

/// None if the order is still open.
async fn carry_out(
    cluster: &Cluster,
    job: &PowerJob,
    fence: &mut Quorum<'_>,
) -> Option<(OrderEnding, Option<Box<LoginOutcome>>)> {
    let PowerJob {
        machine,
        power,
        order,
        ..
    } = job;
    let by = fence.by;
    if machine.driver().is_some() {
        return tokio::select! {
            ending = Box::pin(drivers::carry_out(cluster, machine, fence, (power, order))) => Some((ending?, None)),
            () = superseded(cluster, by) => None,
        };
    }
    let target = match login::for_action(cluster, machine).await {
        Ok(target) => target,
        Err(NoLogin::NotYet(_)) => return None,
        Err(NoLogin::Problem(problem)) => {
            let ending = OrderEnding {
                // A stored refusal stays as it is, without the time that is left.
                problem: (!power.has_login_problem()).then(|| problem.clone()),
                ..OrderEnding::unstarted(power, problem.detail)
            };
            return Some((ending, None));
        }
    };
    let change = order.change.as_deref();
    let source = super::source::find(cluster, target.host(), machine.uuid, change).await?;
    let mut session = BmcSession::new(target);
    let ending = tokio::select! {
        ending = Box::pin(use_bmc(cluster, job, &mut session, fence, &source)) => ending,
        () = superseded(cluster, by) => None,
    };
    let (login, of_logins) = (
        login::outcome(cluster, &session),
        Findings::of_logins(cluster, &session),
    );
    session.close().await;
    if ending.is_none() {
        readings::store(cluster, vec![of_logins.reading(cluster, machine)]).await;
    }
    Some((ending?, Some(login)))
}

async fn use_bmc(
    cluster: &Cluster,
    job: &PowerJob,
    session: &mut BmcSession,
    fence: &mut Quorum<'_>,
    source: &ImageSource,
) -> Option<OrderEnding> {
    let PowerJob {
        machine,
        power,
        order,
        firmware,
    } = job;
    if order.action == PowerAction::Password {
        return change_password(cluster, job, session, fence).await;
    }
    let ending = session
        .carry_out(fence, (power, order), *firmware, source)
        .await?;
    // These wait for a POST, after which the BMC knows the NICs.
    if ending.phase == PowerPhase::Done && order.action.service().is_some() {
        readings::learn_macs(cluster, machine, session).await;
    }
    Some(ending)
}

/// A password that was in doubt is sent again. If it is from before the present key, the order goes on with a new one.
async fn change_password(
    cluster: &Cluster,
    job: &PowerJob,
    session: &mut BmcSession,
    fence: &mut Quorum<'_>,
) -> Option<OrderEnding> {
    let new = login::new_password(cluster, &job.machine);
    let ending = session
        .change_password(fence, (&job.power, &job.order), new.as_ref())
        .await?;
    let accepted = session.target().logins().accepted();
    let needs_another = new.is_ok_and(|new| {
        accepted.is_some_and(|password| password.id == new.password.id)
            && derived_passwords::is_of_former_key(cluster, &new)
    });
    (ending.phase != PowerPhase::Done || !needs_another).then_some(ending)
}

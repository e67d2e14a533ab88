//! Asks each BMC for its state and its health every two minutes. Only changes are written.

mod firmware;
mod pace;

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metrics::counter;
use muster_bmc::Shortcuts;
use muster_raft::Cluster;
use muster_storage::model::{BmcCause, Machine, Reading};
use muster_storage::{State, Timestamp};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::worker_limit::WorkerLimit;
use crate::derived_passwords::is_search_due;
use crate::readings::hardware::store_health;
use crate::readings::{self, BmcReader};
use firmware::FirmwarePolls;
use pace::PollPace;

const TICK: Duration = Duration::from_secs(1);

/// The time between two polls of a BMC that answers.
const EVERY: Duration = Duration::from_secs(120);

/// The first and the longest pause for one that does not. It doubles each time.
const AFTER_FAILURE: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(1800));

/// The most polls at a time.
const POLLS_MAX: usize = 1024;

/// What the leader remembers of one BMC.
struct Polled {
    /// None while it is being asked.
    due: Option<Instant>,
    failures: u32,
    shortcuts: Option<Shortcuts>,
    /// Its last answer. This is stored when it stops answering, so that people see how old the state is.
    answered: Option<Reading>,
}

pub async fn run(cluster: &Cluster, reader: &Arc<BmcReader>, limit: &WorkerLimit) {
    let (mut polls, mut all) = (JoinSet::new(), HashMap::<Uuid, Polled>::new());
    let mut firmware = FirmwarePolls::default();
    let mut pace = PollPace::default();
    let stored_health = |machine| cluster.read(|state| state.hardware_health(machine).report);
    loop {
        sleep(TICK).await;
        if !super::is_in_charge(cluster) || cluster.read(|state| state.settings().no_bmc_polling) {
            (polls, all, firmware) = Default::default();
            continue;
        }
        let mut readings = Vec::new();
        let mut health_readings = Vec::new();
        while let Some(Ok(((reading, health), shortcuts, health_before))) = polls.try_join_next() {
            let Reading { machine, .. } = reading;
            // A user's request may have stored a newer report while this one waited for the tick.
            if stored_health(machine) == health_before {
                health_readings.push(health);
            }
            // The first round of polls goes without firmware, so that the power of all machines is known soon.
            match all
                .get(&machine)
                .is_some_and(|polled| polled.answered.is_some())
            {
                true if reading.problem.is_none() => {
                    firmware.start_if_due(cluster, reader, limit, machine)
                }
                true => {}
                false => firmware.forget(machine),
            }
            readings.extend(
                all.get_mut(&machine)
                    .and_then(|it| it.took(reading, shortcuts)),
            );
        }
        readings::store(cluster, readings).await;
        store_health(cluster, health_readings).await;
        firmware.store(cluster).await;
        let room = POLLS_MAX.saturating_sub(polls.len()).min(pace.allowance());
        let time = cluster.now();
        for (machine, mut shortcuts) in cluster.read(|state| due(state, time, &mut all, room)) {
            let (cluster, reader) = (cluster.clone(), Arc::clone(reader));
            let health_before = stored_health(machine.uuid);
            polls.spawn(limit.clone().run(async move {
                let found = reader.read_with_health(&cluster, &machine, &mut shortcuts);
                (found.await, shortcuts, health_before)
            }));
        }
    }
}

/// The machines to poll now, each with what its last poll has found out. If there is no room for all, new BMCs come first,
/// and then those that have waited longest.
fn due(
    state: &State,
    time: Timestamp,
    all: &mut HashMap<Uuid, Polled>,
    room: usize,
) -> Vec<(Machine, Option<Shortcuts>)> {
    let now = Instant::now();
    if all.len() > 2 * state.powers().count() {
        all.retain(|machine, _| state.power(*machine).is_some());
    }
    let mut waiting = Vec::new();
    for power in state.powers() {
        let polled = all
            .entry(power.machine)
            .or_insert_with(|| Polled::first(power.machine, now));
        let is_new = power.state.is_none() && power.problem.is_none();
        if let Some(due_at) = polled.due.filter(|at| *at <= now || is_new)
            && power.open_order().is_none()
            && let Some(machine) = state.machine_with_uuid(power.machine)
            // More wrong passwords would lock the user out. A search waits until the BMC has forgotten them.
            && (!power.has_login_problem() || is_search_due(state, machine, time))
            && machine.bmc.as_ref().is_some_and(|bmc| !bmc.no_polling)
            && !state.can_only_wake(machine)
        {
            waiting.push((is_new, due_at, machine));
        }
    }
    waiting.sort_unstable_by_key(|(is_new, due_at, machine)| {
        (Reverse(*is_new), *due_at, machine.uuid)
    });
    let begin = |(is_new, _, machine): (bool, Instant, &Machine)| {
        let polled = all.get_mut(&machine.uuid)?;
        if is_new {
            (polled.failures, polled.shortcuts, polled.answered) = (0, None, None);
        }
        polled.due = None;
        Some((machine.clone(), polled.shortcuts.take()))
    };
    waiting.into_iter().filter_map(begin).take(room).collect()
}

impl Polled {
    /// Machines are spread over the time by their UUIDs, so that a new leader does not ask all at once.
    fn first(machine: Uuid, now: Instant) -> Self {
        let share = f64::from(machine.as_u128() as u16) / f64::from(u16::MAX);
        Self {
            due: Some(now + EVERY.mul_f64(share)),
            failures: 0,
            shortcuts: None,
            answered: None,
        }
    }

    /// Returns what to store. One lost or spoilt poll of a BMC that answered before is no news.
    fn took(&mut self, reading: Reading, shortcuts: Option<Shortcuts>) -> Option<Reading> {
        let outcome = if reading.problem.is_none() {
            "answered"
        } else {
            "failed"
        };
        counter!(super::POLLS, "outcome" => outcome).increment(1);
        self.shortcuts = shortcuts;
        let Some(problem) = &reading.problem else {
            (self.due, self.failures, self.answered) =
                (Some(Instant::now() + EVERY), 0, Some(reading.clone()));
            return Some(reading);
        };
        let may_pass = matches!(problem.cause, BmcCause::Unreachable | BmcCause::Answer);
        let pause = AFTER_FAILURE
            .0
            .saturating_mul(2_u32.saturating_pow(self.failures))
            .min(AFTER_FAILURE.1);
        (self.due, self.failures) = (
            Some(Instant::now() + pause),
            self.failures.saturating_add(1),
        );
        match self
            .answered
            .clone()
            .filter(|it| it.address == reading.address)
        {
            Some(answered) if self.failures == 1 && may_pass => {
                reading.login.is_some().then_some(Reading {
                    login: reading.login,
                    ..answered
                })
            }
            Some(answered) => Some(Reading {
                problem: reading.problem,
                login: reading.login,
                ..answered
            }),
            None => Some(reading),
        }
    }
}

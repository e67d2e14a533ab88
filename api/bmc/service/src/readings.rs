//! How this node reaches the BMC of a machine.

pub mod hardware;
pub mod unstored;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use muster_bmc::order::{BmcControl as _, BmcStatus, OrderEnding};
use muster_bmc::{BmcSession, Shortcuts};
use muster_raft::Cluster;
use muster_storage::Timestamp;
use muster_storage::command::PowerCommand;
use muster_storage::model::{
    Bmc, BmcCause, BmcIdentity, BmcProblem, HealthReading, HealthReport, LoginOutcome, Machine,
    Reading,
};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use crate::drivers;
use crate::login::{self, NoLogin};
pub(crate) use crate::problem::failed;

/// How long a reading may take.
const READ: Duration = Duration::from_secs(25);

/// Lets this node take one reading of a BMC at a time.
#[derive(Default)]
pub struct BmcReader {
    readings: Turns,
    /// Logs and inventories take long, so readings of the state do not wait for them.
    long_readings: Turns,
    unstored_refusals: unstored::Refusals,
}

type Turns = Mutex<HashMap<Uuid, Weak<ReadingTurn>>>;

/// It tells the readings that wait for it of a login that was just refused. More tries could lock the user out.
type ReadingTurn = tokio::sync::Mutex<Option<(Bmc, BmcProblem)>>;

/// What a node has learned of a BMC.
#[derive(Default)]
pub(crate) struct Findings {
    /// Its status, and when it had that.
    status: Option<(BmcStatus, Timestamp)>,
    problem: Option<BmcProblem>,
    login: Option<Box<LoginOutcome>>,
    health: Option<HealthReport>,
}

impl Findings {
    /// Those of a power action or a clean-up.
    pub(crate) fn of_ending(
        cluster: &Cluster,
        ending: &OrderEnding,
        login: Option<Box<LoginOutcome>>,
    ) -> Self {
        Self {
            status: ending.status.clone().map(|status| (status, cluster.now())),
            problem: ending.problem.clone(),
            login,
            health: None,
        }
    }

    /// Only what became of the logins of a session.
    pub(crate) fn of_logins(cluster: &Cluster, session: &BmcSession) -> Self {
        Self {
            login: Some(login::outcome(cluster, session)),
            ..Self::default()
        }
    }

    fn failed(problem: BmcProblem) -> Self {
        Self {
            problem: Some(problem),
            ..Self::default()
        }
    }

    /// Findings without a status or a problem leave the stored problem as it is.
    pub(crate) fn reading(self, cluster: &Cluster, machine: &Machine) -> Reading {
        let stored = || cluster.read(|state| state.power(machine.uuid)?.problem.clone());
        let status = self.status.as_ref();
        Reading {
            machine: machine.uuid,
            address: machine
                .bmc
                .as_ref()
                .map(|bmc| bmc.address.clone())
                .unwrap_or_default(),
            state: status.map(|(status, at)| (status.state, *at)),
            identity: status
                .map(|(status, _)| status.identity.clone())
                .unwrap_or_default(),
            problem: match self.problem {
                None if status.is_none() && machine.driver().is_none() => stored(),
                problem => problem,
            },
            login: self.login,
        }
    }
}

/// A BMC as a merge patch. Without a password, the stored one stays.
pub fn patch(bmc: &Bmc, password: Option<&str>) -> Value {
    let mut fields = json!({"address": bmc.address, "driver": null, "user": bmc.user, "protocol": bmc.protocol, "certificate": bmc.certificate});
    if let Some(password) = password {
        json_patch::merge(&mut fields, &json!({"password": password}));
    }
    fields
}

impl BmcReader {
    /// Asks the BMC of a machine for its state. `shortcuts` are from the reading before, and for the next.
    pub async fn read(
        &self,
        cluster: &Cluster,
        machine: &Machine,
        shortcuts: &mut Option<Shortcuts>,
    ) -> Reading {
        self.read_with_health(cluster, machine, shortcuts).await.0
    }

    /// As [`BmcReader::read`], with the health that came in the same answer.
    pub async fn read_with_health(
        &self,
        cluster: &Cluster,
        machine: &Machine,
        shortcuts: &mut Option<Shortcuts>,
    ) -> (Reading, HealthReading) {
        let mut findings = self
            .ask(cluster, machine, shortcuts)
            .await
            .unwrap_or_else(Findings::failed);
        let report = findings.health.take();
        let reading = findings.reading(cluster, machine);
        let health = HealthReading {
            machine: machine.uuid,
            address: reading.address.clone(),
            report,
            firmware: None,
        };
        (reading, health)
    }

    async fn ask(
        &self,
        cluster: &Cluster,
        machine: &Machine,
        shortcuts: &mut Option<Shortcuts>,
    ) -> Result<Findings, BmcProblem> {
        let (turn, end) = (
            Self::turn_of(&self.readings, machine.uuid),
            Instant::now() + READ,
        );
        let mut refused = timeout_at(end, turn.lock()).await.map_err(|_| late())?;
        if let Some((bmc, problem)) = &*refused
            && machine.bmc.as_deref() == Some(bmc)
        {
            return Err(problem.clone());
        }
        if machine.driver().is_some() {
            let at = cluster.now();
            let status = timeout_at(end, Box::pin(drivers::status(cluster, machine))).await;
            return Ok(Findings {
                status: status.map_err(|_| late())??.map(|status| (status, at)),
                ..Findings::default()
            });
        }
        let mut target = match login::for_reading(cluster, machine).await {
            // A person who asks gets the stored state, and the action tells how it goes on.
            Err(NoLogin::NotYet(_)) if has_open_order(cluster, machine.uuid) => {
                return Ok(Findings::default());
            }
            target => target?.for_poll(),
        };
        target.take_shortcuts(shortcuts.take().unwrap_or_default());
        let mut session = BmcSession::new(target);
        let findings = read_session(cluster, machine, &mut session, end).await;
        *shortcuts = findings.status.is_some().then(|| session.shortcuts());
        let refusal = findings
            .problem
            .clone()
            .filter(|problem| problem.cause == BmcCause::Login);
        *refused = machine.bmc.as_deref().cloned().zip(refusal);
        // Also after a time-out, because BMCs have few sessions.
        session.close().await;
        Ok(findings)
    }

    fn turn_of(turns: &Turns, machine: Uuid) -> Arc<ReadingTurn> {
        let mut turns = turns.lock();
        turns.retain(|_, it| it.strong_count() > 0);
        let turn = turns
            .get(&machine)
            .and_then(Weak::upgrade)
            .unwrap_or_default();
        turns.insert(machine, Arc::downgrade(&turn));
        turn
    }
}

fn late() -> BmcProblem {
    BmcProblem {
        cause: BmcCause::Unreachable,
        detail: format!("the BMC did not answer within {} s", READ.as_secs()),
    }
}

fn has_open_order(cluster: &Cluster, machine: Uuid) -> bool {
    cluster.read(|state| {
        state
            .power(machine)
            .is_some_and(|power| power.open_order().is_some())
    })
}

async fn read_session(
    cluster: &Cluster,
    machine: &Machine,
    session: &mut BmcSession,
    end: Instant,
) -> Findings {
    let (at, mut findings) = (cluster.now(), Findings::default());
    match timeout_at(end, session.status())
        .await
        .unwrap_or_else(|_| Err(late()))
    {
        Ok(status) => findings.status = Some((status, at)),
        Err(problem) => findings.problem = Some(problem),
    }
    findings.login = Some(login::outcome(cluster, session));
    if let Some((status, _)) = &findings.status
        && check_identity(cluster, machine.uuid, &status.identity).is_ok()
    {
        findings.health = timeout_at(end, session.health()).await.ok().flatten();
        // A machine that somebody starts by hand is left to discovery and its rules.
        if cluster.read(|state| {
            state
                .power(machine.uuid)
                .is_some_and(|power| power.order.is_some())
        }) {
            let _ = timeout_at(end, learn_macs(cluster, machine, session)).await;
        }
    }
    findings
}

/// Gives a machine without a MAC those that its BMC lists. The session has read the status of the right BMC.
pub(crate) async fn learn_macs(cluster: &Cluster, machine: &Machine, session: &mut BmcSession) {
    if machine.macs.is_empty()
        && let Some(bmc) = &machine.bmc
        && let Some(macs) = Box::pin(session.macs_after_post()).await
        // Each poll would propose a MAC of another machine again.
        && cluster.read(|state| macs.iter().all(|mac| state.machine_with_mac(*mac).is_none()))
    {
        let (machine, address) = (machine.uuid, bmc.address.clone());
        let command = PowerCommand::SawMacs {
            machine,
            address,
            macs,
        };
        propose(cluster, command).await;
    }
}

/// It is an error if another BMC answers than the recorded one.
fn check_identity(cluster: &Cluster, machine: Uuid, found: &BmcIdentity) -> Result<(), BmcProblem> {
    cluster.read(|state| state.power_or_blank(machine).check_identity(found))
}

/// Writes those of the readings that say something new. If that fails, the next reading is new too.
pub async fn store(cluster: &Cluster, mut readings: Vec<Reading>) {
    cluster.read(|state| readings.retain(|it| state.is_news(it)));
    if !readings.is_empty() {
        propose(cluster, PowerCommand::Saw(readings)).await;
    }
}

async fn propose(cluster: &Cluster, command: PowerCommand) {
    if cluster.has_quorum() {
        let proposal = cluster.own_proposal(command.into());
        match cluster.propose(proposal).await {
            Ok(outcome) => cluster.applied(outcome.revision).await,
            Err(error) => tracing::debug!(%error, "cannot store what BMCs said"),
        }
    }
}

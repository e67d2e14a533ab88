//! How this node reaches the BMC of a machine.

pub mod hardware;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use muster_bmc::order::{Controller as _, Ending};
use muster_bmc::{Session, Shortcuts, Target};
use muster_raft::Cluster;
use muster_site::prepare::open_secret;
use muster_storage::State;
use muster_storage::command::PowerCommand;
use muster_storage::model::{
    Bmc, BmcCause, BmcIdentity, BmcProblem, ClientKey, HealthReading, LeaseState, Mac, Machine,
    Object, Reading,
};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use crate::drivers;
pub(crate) use crate::problem::failed;

/// How long a reading may take.
const READ: Duration = Duration::from_secs(25);

/// Lets this node take one reading of a BMC at a time.
#[derive(Default)]
pub struct BmcReader {
    readings: Turns,
    /// Logs and inventories take long, so readings of the state do not wait for them.
    long_readings: Turns,
}

type Turns = Mutex<HashMap<Uuid, Weak<ReadingTurn>>>;

/// It tells the readings that wait for it of a login that was just refused. More tries could lock the user out.
type ReadingTurn = tokio::sync::Mutex<Option<(Bmc, BmcProblem)>>;

/// The target for the stored BMC of a machine.
pub fn target(cluster: &Cluster, machine: &Machine) -> Result<Target, BmcProblem> {
    let bmc = machine
        .bmc
        .as_ref()
        .ok_or_else(|| failed("the machine has no BMC".to_owned()))?;
    if bmc.driver.is_some() {
        return Err(failed(Bmc::ONLY_POWER));
    }
    let password =
        open_secret(cluster, &Object::Machine(machine.clone())).map_err(|it| failed(it.detail))?;
    let mut target = target_with(cluster, bmc, password)?;
    target.recall(&cluster.read(|state| state.power_or_blank(machine.uuid)));
    cluster.read(|state| target.set_site_quirks(&state.settings().bmc_quirks));
    Ok(target)
}

/// What a power action or a clean-up has learned of a BMC.
pub(crate) fn of_ending(cluster: &Cluster, machine: &Machine, ending: &Ending) -> Option<Reading> {
    let (bmc, status) = (machine.bmc.as_ref()?, ending.status.as_ref());
    (status.is_some() || ending.problem.is_some()).then(|| Reading {
        machine: machine.uuid,
        address: bmc.address.clone(),
        state: status.map(|status| (status.state, cluster.now())),
        identity: status
            .map(|status| identity_to_report(cluster, machine.uuid, &status.identity))
            .unwrap_or_default(),
        problem: ending.problem.clone(),
    })
}

/// The target for a BMC that may not be stored yet.
pub fn target_with(cluster: &Cluster, bmc: &Bmc, password: String) -> Result<Target, BmcProblem> {
    Target::new(bmc, password, |mac| {
        cluster.read(|state| leased(state, mac))
    })
}

/// A BMC as a merge patch. Without a password, the stored one stays.
pub fn patch(bmc: &Bmc, password: Option<&str>) -> Value {
    let mut fields = json!({"address": bmc.address, "driver": null, "user": bmc.user, "protocol": bmc.protocol, "certificate": bmc.certificate});
    if let Some(password) = password {
        json_patch::merge(&mut fields, &json!({"password": password}));
    }
    fields
}

/// Most BMCs send a client identifier, which is their MAC after the type of Ethernet (RFC 2132 §9.14).
fn leased(state: &State, mac: Mac) -> Option<std::net::Ipv4Addr> {
    let keys = [
        ClientKey::Mac(mac),
        ClientKey::Id(muster_storage::model::Octets([&[1], &mac.0[..]].concat())),
    ];
    let leases = keys.iter().flat_map(|key| state.leases_of(key));
    let bound = leases
        .filter(|it| it.object.state == LeaseState::Bound)
        .max_by_key(|it| it.updated_at);
    // Others send an identifier of their own. Only a reservation finds those without a search through all leases.
    bound
        .map(|it| it.object.address)
        .or_else(|| state.reserved_for_mac(mac))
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
        let turn = Self::turn_of(&self.readings, machine.uuid);
        let mut report = None;
        let end = Instant::now() + READ;
        let late = || BmcProblem {
            cause: BmcCause::Unreachable,
            detail: format!("the BMC did not answer within {} s", READ.as_secs()),
        };
        let asked = async {
            let mut refused = timeout_at(end, turn.lock()).await.map_err(|_| late())?;
            if let Some((bmc, problem)) = &*refused
                && machine.bmc.as_deref() == Some(bmc)
            {
                return Err(problem.clone());
            }
            let at = cluster.now();
            if machine.driver().is_some() {
                let status = timeout_at(end, Box::pin(drivers::status(cluster, machine))).await;
                return Ok(status.map_err(|_| late())??.map(|status| (status, at)));
            }
            let mut target = target(cluster, machine)?.for_poll();
            target.take_shortcuts(shortcuts.take().unwrap_or_default());
            let mut session = Session::new(target);
            let status = timeout_at(end, session.status()).await;
            let status = status.unwrap_or_else(|_| Err(late()));
            if let Ok(status) = &status
                && check_identity(cluster, machine.uuid, &status.identity).is_ok()
            {
                report = timeout_at(end, session.health()).await.ok().flatten();
            }
            *shortcuts = status.is_ok().then(|| session.shortcuts());
            let refusal = status
                .clone()
                .err()
                .filter(|it| it.cause == BmcCause::Login);
            *refused = machine.bmc.as_deref().cloned().zip(refusal);
            // Also after a time-out, because BMCs have few sessions.
            session.close().await;
            status.map(|status| Some((status, at)))
        };
        let (found, problem) = match asked.await {
            Ok(found) => (found, None),
            Err(problem) => (None, Some(problem)),
        };
        let reading = Reading {
            machine: machine.uuid,
            address: machine
                .bmc
                .as_ref()
                .map(|it| it.address.clone())
                .unwrap_or_default(),
            state: found.as_ref().map(|(status, at)| (status.state, *at)),
            identity: found
                .as_ref()
                .map(|(status, _)| identity_to_report(cluster, machine.uuid, &status.identity))
                .unwrap_or_default(),
            problem,
        };
        let health = HealthReading {
            machine: machine.uuid,
            address: reading.address.clone(),
            report,
            firmware: None,
        };
        (reading, health)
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

/// It is an error if another BMC answers than the recorded one.
fn check_identity(cluster: &Cluster, machine: Uuid, found: &BmcIdentity) -> Result<(), BmcProblem> {
    cluster.read(|state| state.power_or_blank(machine).check_identity(found))
}

/// See [`State::identity_to_report`].
pub fn identity_to_report(cluster: &Cluster, machine: Uuid, found: &BmcIdentity) -> BmcIdentity {
    cluster.read(|state| state.identity_to_report(machine, found))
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

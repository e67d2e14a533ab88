//! Asks BMCs for their event logs and firmware versions, sets their locator LEDs, and stores changes of health.

use std::time::Duration;

use muster_bmc::BmcSession;
use muster_bmc::check::BmcCheckReport;
use muster_bmc::hardware::LogEntry;
use muster_bmc::order::BmcControl as _;
use muster_bmc::raid::RaidController;
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::command::PowerCommand;
use muster_storage::model::{
    BiosSettings, Bmc, BmcCause, BmcProblem, FirmwareInventory, HealthReading, Mac, Machine,
};
use muster_storage::state::PAUSED;
use tokio::sync::OwnedMutexGuard;
use tokio::time::{Instant, timeout_at};

use super::{BmcReader, check_identity, failed, propose, store};
use crate::login;

/// How long a BMC is asked while a client waits.
pub const REQUEST_WAIT: Duration = Duration::from_secs(45);

/// About how many readings and firmware components go into one write.
const WRITE_ITEMS: usize = 2000;

/// A session whose login and identity are checked. Each of its questions closes it.
pub struct CheckedSession {
    session: BmcSession,
    end: Instant,
    _turn: OwnedMutexGuard<Option<(Bmc, BmcProblem)>>,
}

async fn within<T>(
    end: Instant,
    work: impl Future<Output = Result<T, BmcProblem>>,
) -> Result<T, BmcProblem> {
    let done = timeout_at(end, work).await;
    done.unwrap_or_else(|_| Err(failed("the BMC took too long to answer; try again later")))
}

/// Why a BMC must not be asked now. After a refused login, more tries could lock the user out.
pub fn obstacle(state: &State, machine: &Machine) -> Option<BmcProblem> {
    if state.is_paused() {
        return Some(failed(PAUSED));
    }
    let known = state.power(machine.uuid)?.problem.clone();
    known
        .filter(|known| known.cause == BmcCause::Login)
        .or_else(|| state.foreign_bmc(machine).map(failed))
}

impl BmcReader {
    /// Logs in to the BMC of a machine. `wait` is the time for this and the question together.
    pub async fn open(
        &self,
        cluster: &Cluster,
        machine: &Machine,
        wait: Duration,
    ) -> Result<CheckedSession, BmcProblem> {
        let end = Instant::now() + wait;
        let turn = Self::turn_of(&self.long_readings, machine.uuid);
        let turn = timeout_at(end, turn.lock_owned()).await;
        let turn =
            turn.map_err(|_| failed("the BMC is busy with another request; try again later"))?;
        if let Some(obstacle) = cluster.read(|state| obstacle(state, machine)) {
            return Err(obstacle);
        }
        if machine.driver().is_some() {
            return Err(failed(Bmc::ONLY_POWER));
        }
        // A usual reading comes first, because it records a refused login.
        let mut shortcuts = None;
        let reading = self.read(cluster, machine, &mut shortcuts).await;
        let failure = reading.problem.clone();
        store(cluster, vec![reading]).await;
        if let Some(failure) = failure {
            return Err(failure);
        }
        let mut target = login::for_reading(cluster, machine).await?;
        target.take_shortcuts(shortcuts.unwrap_or_default());
        let mut session = BmcSession::new(target);
        let status = within(end, session.status()).await;
        match status.and_then(|status| check_identity(cluster, machine.uuid, &status.identity)) {
            Ok(()) => Ok(CheckedSession {
                session,
                end,
                _turn: turn,
            }),
            Err(failure) => {
                session.close().await;
                Err(failure)
            }
        }
    }

    /// The firmware of a machine, and why it is incomplete. Components that were not read keep their stored versions.
    pub async fn read_firmware(
        &self,
        cluster: &Cluster,
        machine: &Machine,
        wait: Duration,
    ) -> (HealthReading, Option<BmcProblem>) {
        let mut found = FirmwareInventory::default();
        let failure = match self.open(cluster, machine, wait).await {
            Ok(session) => session.read_firmware(&mut found).await.err(),
            Err(failure) => Some(failure),
        };
        let has_any = !found.components.is_empty();
        if failure.is_some() {
            found.fill_from(&cluster.read(|state| state.hardware_health(machine.uuid).firmware));
        }
        let address = machine.bmc.as_ref().map(|bmc| bmc.address.clone());
        let reading = HealthReading {
            machine: machine.uuid,
            address: address.unwrap_or_default(),
            report: None,
            firmware: has_any.then_some(found),
        };
        (reading, failure)
    }
}

impl CheckedSession {
    /// See [`BmcSession::events`].
    pub async fn events(mut self) -> Result<Vec<LogEntry>, BmcProblem> {
        let events = within(self.end, self.session.events()).await;
        self.session.close().await;
        events
    }

    /// The BIOS settings that are in effect, and the pending ones if the BMC shows them.
    pub async fn bios(mut self) -> Result<(BiosSettings, BiosSettings), BmcProblem> {
        let present = within(self.end, self.session.bios()).await;
        let pending = match present {
            Ok(_) => within(self.end, self.session.pending_bios())
                .await
                .unwrap_or_default(),
            Err(_) => BiosSettings::new(),
        };
        self.session.close().await;
        Ok((present?, pending))
    }

    /// See [`BmcSession::storage`].
    pub async fn storage(mut self) -> Result<Vec<RaidController>, BmcProblem> {
        let storage = within(self.end, self.session.storage()).await;
        self.session.close().await;
        storage
    }

    /// See [`BmcSession::macs`].
    pub async fn macs(mut self, serial: Option<&str>) -> Result<Vec<Mac>, BmcProblem> {
        let macs = within(self.end, self.session.macs(serial)).await;
        self.session.close().await;
        macs
    }

    /// See [`BmcSession::check`].
    pub async fn check(mut self) -> Result<BmcCheckReport, BmcProblem> {
        let report = within(self.end, async { Ok(Box::pin(self.session.check()).await) }).await;
        self.session.close().await;
        report
    }

    /// See [`BmcSession::set_locator`].
    pub async fn set_locator(mut self, on: bool) -> Result<Option<u8>, BmcProblem> {
        let set = within(self.end, self.session.set_locator(on)).await;
        self.session.close().await;
        set
    }

    async fn read_firmware(mut self, found: &mut FirmwareInventory) -> Result<(), BmcProblem> {
        let read = within(self.end, self.session.read_firmware(found)).await;
        self.session.close().await;
        read
    }
}

/// Writes those of the readings that change something.
pub async fn store_health(cluster: &Cluster, mut left: Vec<HealthReading>) {
    cluster.read(|state| left.retain(|reading| state.changes_health(reading)));
    while !left.is_empty() {
        let mut readings = Vec::new();
        let mut items = 0;
        while items < WRITE_ITEMS
            && let Some(reading) = left.pop()
        {
            let firmware = reading.firmware.as_ref();
            items += 1 + firmware.map_or(0, |firmware| firmware.components.len());
            readings.push(reading);
        }
        let node = cluster.node_id();
        propose(cluster, PowerCommand::SawHealth { node, readings }).await;
    }
}

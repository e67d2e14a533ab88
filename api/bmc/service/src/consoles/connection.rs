//! Keeps the leader connected to one console, and records it.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use metrics::{counter, describe_counter, describe_gauge, gauge};
use muster_bmc::order::BmcControl as _;
use muster_bmc::{BmcSession, BmcTarget, Sol};
use muster_raft::Cluster;
use muster_storage::model::{Bmc, BmcCause, BmcIdentity, BmcProblem};
use muster_types::values::Time;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::keyboard::Keyboard;
use super::recordings::{ConsoleId, Recordings};
use super::ssh::SshConsole;
use crate::login;
use crate::readings::Findings;
use crate::readings::{self, failed};

pub const CONNECTED: &str = "muster_serial_consoles_connected";
const FAILURES: &str = "muster_serial_console_failures_total";

/// The longest pause between attempts.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// The jitter makes each pause up to twice as long.
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(500))
    .with_max_delay(Duration::from_secs(PAUSE_MAX.as_secs() / 2))
    .with_jitter()
    .without_max_times();

/// The pause after a refused login. BMCs lock a user out after a few.
const LOGIN_PAUSE: Duration = Duration::from_secs(600);

/// How many requests with keys may wait.
const QUEUE_MAX: usize = 8;

/// Describes the metrics of consoles.
pub fn describe_metrics() {
    describe_gauge!(CONNECTED, "Serial consoles to which this node is connected");
    describe_counter!(
        FAILURES,
        "Connections to serial consoles that could not be opened, or broke"
    );
    gauge!(CONNECTED).set(0.0);
    counter!(FAILURES).increment(0);
}

/// The connection to one console, through all attempts.
pub struct ConsoleConnection {
    pub cluster: Cluster,
    pub recordings: Arc<Mutex<Recordings>>,
    pub id: ConsoleId,
    /// If the machine gets another one, the connection is replaced.
    pub bmc: Bmc,
    pub status: Mutex<ConnectionStatus>,
    /// Ends a pause, and lets the next attempt evict another program.
    pub take_over: Notify,
    pub stop: CancellationToken,
}

#[derive(Default)]
pub struct ConnectionStatus {
    pub keyboard: Keyboard,
    pub problem: Option<BmcProblem>,
    /// The connection is kept through this pause, so that opening the console again does not shorten it.
    pub is_in_login_pause: bool,
}

impl ConsoleConnection {
    /// Runs until it is stopped.
    pub async fn run(self: Arc<Self>) {
        let mut evict = self.recordings.lock().is_held(self.id);
        let mut pauses = BACKOFF.build();
        while !self.stop.is_cancelled() {
            let began = Instant::now();
            let ended = self.attempt(evict).await;
            self.status.lock().keyboard.queue = None;
            self.recordings.lock().release(self.id);
            let Err(problem) = ended else { return };
            counter!(FAILURES).increment(1);
            if began.elapsed() > PAUSE_MAX {
                pauses = BACKOFF.build();
            }
            let is_refused = problem.cause == BmcCause::Login;
            self.status.lock().problem = Some(problem);
            self.status.lock().is_in_login_pause = is_refused;
            let wait = if is_refused {
                LOGIN_PAUSE
            } else {
                pauses.next().unwrap_or(PAUSE_MAX)
            };
            evict = tokio::select! {
                () = self.stop.cancelled() => false,
                () = sleep(wait) => false,
                () = self.take_over.notified(), if !is_refused => true,
            };
            self.status.lock().is_in_login_pause = false;
        }
    }

    async fn attempt(&self, evict: bool) -> Result<(), BmcProblem> {
        let (target, identity) = self.checked_target().await?;
        if self.stop.is_cancelled() {
            return Ok(());
        }
        let print = |output: &[u8]| {
            self.recordings
                .lock()
                .change(self.id)
                .terminal
                .print(output)
        };
        let ended = if let Some(ssh) = &self.bmc.ssh {
            let (mut console, first_output) = SshConsole::open(&target, ssh, evict).await?;
            let mut keys = self.begin();
            print(&first_output);
            self.stop
                .run_until_cancelled(console.relay(&mut keys, print))
                .await
        } else {
            let mut console = Sol::open(target, &identity, self.is_host_shared(), evict).await?;
            let mut keys = self.begin();
            let ended = self
                .stop
                .run_until_cancelled(console.relay(&mut keys, print))
                .await;
            self.status.lock().keyboard.queue = None;
            console.close().await;
            ended
        };
        ended.unwrap_or(Ok(()))
    }

    /// Checks, as a power action does, that the BMC at this address belongs to this machine.
    async fn checked_target(&self) -> Result<(BmcTarget, BmcIdentity), BmcProblem> {
        let found = self.cluster.read(|state| {
            let machine = state.machine_with_uuid(self.id.machine);
            let machine = machine.filter(|machine| machine.bmc.as_deref() == Some(&self.bmc))?;
            let power = state.power_or_blank(machine.uuid);
            Some((machine.clone(), power, state.foreign_bmc(machine)))
        });
        let (machine, power, foreign) =
            found.ok_or_else(|| failed("the BMC was changed".to_owned()))?;
        let refusal = power
            .problem
            .clone()
            .filter(|problem| problem.cause == BmcCause::Login);
        if let Some(why) = foreign.or(refusal.map(|problem| problem.detail)) {
            return Err(failed(why));
        }
        // Until a poll has stored its identity, nobody knows whether another machine has the same BMC.
        if power.state.is_none() {
            let why = "the BMC has not answered yet; see `muster machines power status`";
            return Err(failed(why.to_owned()));
        }
        let mut session = BmcSession::new(login::for_reading(&self.cluster, &machine).await?);
        let status = session.status().await;
        let (target, logins) = (
            session.target().clone(),
            Findings::of_logins(&self.cluster, &session),
        );
        session.close().await;
        let for_ssh = login::check_for_ssh(&self.cluster, &machine, &target);
        readings::store(&self.cluster, vec![logins.reading(&self.cluster, &machine)]).await;
        let identity = status?.identity;
        power.check_identity(&identity)?;
        for_ssh?;
        Ok((target, identity))
    }

    /// Whether the BMC of another machine has the same host, as behind a proxy or in a chassis.
    fn is_host_shared(&self) -> bool {
        let host_of = |bmc: &Bmc| bmc.place().ok().map(|place| place.host);
        let host = host_of(&self.bmc);
        self.cluster.read(|state| {
            state
                .powers()
                .filter(|power| power.machine != self.id.machine)
                .filter_map(|power| state.machine_with_uuid(power.machine)?.bmc.as_deref())
                .any(|bmc| host_of(bmc) == host)
        })
    }

    /// Marks the gap before this connection, and returns its keys.
    fn begin(&self) -> mpsc::Receiver<Vec<u8>> {
        let Time(now) = self.cluster.now().into();
        {
            let mut recordings = self.recordings.lock();
            let recording = recordings.change(self.id);
            let note = match recording.terminal.log().is_empty() {
                true => format!("connected at {now}"),
                false => format!("gap, output may be missing until {now}"),
            };
            recording.terminal.note(&note);
            recording.is_held = true;
        }
        // A take-over that was not needed must not evict somebody later.
        let _ = futures::FutureExt::now_or_never(self.take_over.notified());
        let (queue, keys) = mpsc::channel(QUEUE_MAX);
        let mut status = self.status.lock();
        status.keyboard.queue = Some(queue);
        status.problem = None;
        keys
    }
}

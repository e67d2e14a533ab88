//! Talks to the management controllers of machines, by Redfish and by IPMI 2.0.
//!
//! This crate knows no cluster. [`order::carry_out`] does one order, and asks a [`order::Fence`] before each step that it
//! sends. A [`BmcSession`] is the [`order::BmcControl`] of a real machine.

mod changes;
pub mod check;
pub mod hardware;
mod ipmi;
mod login;
pub mod order;
pub mod raid;
mod redfish;

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use muster_model::{
    Bmc, BmcCause, BmcHost, BmcIdentity, BmcProblem, BmcProtocol, Mac, Power, PowerStep,
    RefusedLogins, Sha256, Timestamp,
};
use serde_json::Value;

pub use changes::{ImageSource, NEEDS_REDFISH};
pub use ipmi::sol::Sol;
pub use login::{Logins, NodeRefusals, Password};
use order::{BmcControl, BmcStatus, Fence, Firmware, NotSet, Permit, Unsent};
pub use redfish::quirks::check_quirks;

/// How long the lookup of a name, and a connection, may take.
const CONNECT: Duration = Duration::from_secs(5);

/// The pause before a login that has worked is tried a second time. There is no third: BMCs lock users out.
const LOGIN_PAUSE: Duration = Duration::from_secs(5);

/// The longest answer, in bytes. HPE's registries of BIOS attributes have more than 1 MiB.
const ANSWER_MAX: usize = 8 << 20;

/// The same for polls, of which a thousand can run at a time.
const POLL_ANSWER_MAX: usize = 1 << 20;

/// What became of the last login.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Login {
    Untried,
    Worked,
    Refused,
}

/// What a reading has found out about a Redfish BMC. With it, the next one needs fewer requests.
#[derive(Clone, Debug, Default)]
pub struct Shortcuts {
    /// The path of its system.
    system: Option<String>,
    /// It takes the password only for a session.
    needs_session: bool,
}

/// Where a BMC is, and how to log in. It has no `Debug`, because of the password.
#[derive(Clone)]
pub struct BmcTarget {
    host: String,
    port: Option<u16>,
    protocol: Option<BmcProtocol>,
    user: String,
    logins: Logins,
    certificate: Option<Sha256>,
    login: Login,
    /// The serial that it said first.
    recorded_serial: Option<String>,
    shortcuts: Shortcuts,
    answer_max: usize,
    site_quirks: Vec<Value>,
}

impl BmcTarget {
    /// The target for a BMC. `leased` finds the address that a MAC has.
    pub fn new(
        bmc: &Bmc,
        logins: impl Into<Logins>,
        leased: impl FnOnce(Mac) -> Option<Ipv4Addr>,
    ) -> Result<Self, BmcProblem> {
        let place = bmc
            .place()
            .map_err(|why| problem(BmcCause::Unreachable, why))?;
        let host = match place.host {
            BmcHost::Name(name) => name,
            BmcHost::Leased(mac) => leased(mac).map(|it| it.to_string()).ok_or_else(|| {
                let why = format!(
                    "the BMC with the MAC {mac} has no lease; see `muster leases why {mac}`"
                );
                problem(BmcCause::Unreachable, why)
            })?,
        };
        Ok(Self {
            host,
            port: place.port,
            protocol: place.protocol,
            user: bmc.user.clone(),
            logins: logins.into(),
            certificate: bmc.certificate,
            login: Login::Untried,
            recorded_serial: None,
            answer_max: ANSWER_MAX,
            site_quirks: Vec::new(),
            shortcuts: Shortcuts {
                system: place.system,
                needs_session: false,
            },
        })
    }

    /// The same target with a lower limit for answers, for reading only the status.
    #[must_use]
    pub fn for_poll(self) -> Self {
        Self {
            answer_max: POLL_ANSWER_MAX,
            ..self
        }
    }

    /// The host name or IP address of the BMC.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The user and the password.
    pub fn credentials(&self) -> (&str, &str) {
        (&self.user, &self.logins.current().text)
    }

    /// Adds what the cluster has recorded of the BMC.
    pub fn recall(&mut self, power: &Power) {
        self.recorded_serial.clone_from(&power.identity.serial);
        self.login = match &power.problem {
            Some(problem) if problem.cause == BmcCause::Login => Login::Refused,
            _ if power.state.is_some() => Login::Worked,
            _ => Login::Untried,
        };
    }

    /// Allows for logins that other sessions have had refused. Each round tries in another way, because its few logins
    /// do not reach all passwords, both as Basic logins and for a session.
    pub fn follow_refusals(&mut self, refused: &RefusedLogins, now: Timestamp) {
        self.logins.count_earlier(refused.counted(now));
        if self.logins.has_others() {
            self.shortcuts.needs_session |= refused.rounds % 2 == 1;
            let count = u32::try_from(self.logins.all().count()).unwrap_or(1);
            for _ in 0..refused.rounds / 2 % count {
                self.logins.take_next();
            }
        }
    }

    /// Whether another refusal could not lock the account. A password that was refused before gets one try.
    fn may_log_in(&self) -> bool {
        let is_spent =
            self.login == Login::Refused && self.logins.refused() > 0 && !self.logins.has_others();
        self.logins.may_try() && !is_spent
    }

    /// The problem of a refused login.
    fn refusal(&self) -> BmcProblem {
        if !self.logins.is_searching() {
            return login_refused(&self.user);
        }
        let why = format!(
            "the BMC refuses the user `{}` or the password; since the restore, each login tries more of the passwords that \
             may have been generated after the backup, so wait, or run {SET_COMMAND} with the right one",
            self.user
        );
        problem(BmcCause::Login, why)
    }

    /// The logins so far.
    pub fn logins(&self) -> &Logins {
        &self.logins
    }

    /// Sets the quirks of the site, which come before the built-in ones. See [`check_quirks`].
    pub fn set_site_quirks(&mut self, entries: &[Value]) {
        self.site_quirks = entries.to_vec();
    }

    /// Adds what an earlier reading has found out. A system that the address names stays.
    pub fn take_shortcuts(&mut self, found: Shortcuts) {
        self.shortcuts = Shortcuts {
            system: self.shortcuts.system.take().or(found.system),
            needs_session: self.shortcuts.needs_session || found.needs_session,
        };
    }

    /// The certificate of its Redfish service. No password is sent. None if it is to be asked by IPMI.
    pub async fn offered_certificate(&self) -> Result<Option<Sha256>, BmcProblem> {
        match self.protocol {
            Some(BmcProtocol::Ipmi) => Ok(None),
            Some(BmcProtocol::Redfish) => redfish::probe(self).await.map(Some),
            None => Ok(redfish::probe(self).await.ok()),
        }
    }

    async fn addresses(&self, usual_port: u16) -> Result<Vec<SocketAddr>, BmcProblem> {
        let found = tokio::net::lookup_host((self.host.as_str(), self.port.unwrap_or(usual_port)));
        match tokio::time::timeout(CONNECT, found).await {
            Ok(Ok(found)) => Ok(found.take(3).collect()),
            _ => Err(problem(
                BmcCause::Unreachable,
                format!("the name `{}` cannot be resolved on this node", self.host),
            )),
        }
    }
}

/// The dealings with one BMC for one order or one reading. End it with [`BmcSession::close`].
pub struct BmcSession(Driver);

enum Driver {
    Redfish(Box<redfish::Redfish>),
    Ipmi(Box<ipmi::Ipmi>),
}

impl BmcSession {
    /// Sends nothing yet.
    pub fn new(target: BmcTarget) -> Self {
        Self(
            match BmcProtocol::in_use(target.protocol, target.certificate) {
                BmcProtocol::Redfish => Driver::Redfish(Box::new(redfish::Redfish::new(target))),
                BmcProtocol::Ipmi => Driver::Ipmi(Box::new(ipmi::Ipmi::new(target))),
            },
        )
    }

    /// What it has found out so far.
    pub fn shortcuts(&self) -> Shortcuts {
        match &self.0 {
            Driver::Redfish(it) => it.shortcuts(),
            Driver::Ipmi(_) => Shortcuts::default(),
        }
    }

    /// Its target, with the password that it uses now.
    pub fn target(&self) -> &BmcTarget {
        match &self.0 {
            Driver::Redfish(it) => it.target(),
            Driver::Ipmi(it) => it.target(),
        }
    }

    /// The MACs of a machine that is on, once its POST has found all NICs. Read the status first.
    pub async fn macs_after_post(&mut self) -> Option<Vec<Mac>> {
        match &mut self.0 {
            Driver::Redfish(it) => it.macs_after_post().await,
            Driver::Ipmi(_) => None,
        }
    }

    /// The MACs of the machine's NICs. It is an error if the BMC says another serial than this one.
    pub async fn macs(&mut self, serial: Option<&str>) -> Result<Vec<Mac>, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(it) => it.macs(serial).await,
            Driver::Ipmi(it) => {
                it.status().await?;
                Err(problem(
                    BmcCause::Answer,
                    "IPMI does not tell the MACs of a machine",
                ))
            }
        }
    }

    /// Logs out. BMCs have few sessions.
    pub async fn close(self) {
        match self.0 {
            Driver::Redfish(mut it) => it.close().await,
            Driver::Ipmi(mut it) => it.close().await,
        }
    }
}

/// Calls the same method of whichever driver a session has.
macro_rules! driver {
    ($session:ident.$method:ident($($argument:expr),*)) => {
        match &mut $session.0 {
            Driver::Redfish(it) => it.$method($($argument),*).await,
            Driver::Ipmi(it) => it.$method($($argument),*).await,
        }
    };
}

impl BmcControl for BmcSession {
    async fn status(&mut self) -> Result<BmcStatus, BmcProblem> {
        driver!(self.status())
    }

    fn busy_for(&self) -> Option<Duration> {
        match &self.0 {
            Driver::Redfish(it) => it.busy_for(),
            Driver::Ipmi(it) => it.busy_for(),
        }
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        driver!(self.reset_by_cycle())
    }

    async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        driver!(self.get_ready())
    }

    async fn send(&mut self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        driver!(self.send(step, permit))
    }

    async fn boot_from_network(
        &mut self,
        firmware: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        driver!(self.boot_from_network(firmware, fence, identity))
    }
}

/// The command that problems recommend. A caller that sets up BMCs in another way replaces it.
pub const SET_COMMAND: &str = "`muster machines bmc set`";

fn problem(cause: BmcCause, detail: impl Into<String>) -> BmcProblem {
    BmcProblem {
        cause,
        detail: detail.into(),
    }
}

fn login_refused(user: &str) -> BmcProblem {
    let why = format!("the BMC refuses the user `{user}` or the password; run {SET_COMMAND} again");
    problem(BmcCause::Login, why)
}

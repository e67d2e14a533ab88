//! The power of machines: what their BMCs last said, and the orders to switch them.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::bmc_change::BmcChange;
use super::bmc_login::is_zero;
use super::hardware::{is_same_uuid, real_serial, real_uuid};
use crate::command::Actor;
use crate::{
    Bmc, Cleanup, Ended, KeptPassword, LoginOutcome, NodeId, RefusedLogins, Revision, Timestamp,
    parse_uuid,
};

/// What the cluster knows of the power of a machine that has a BMC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Power {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// The last state that its BMC said.
    pub state: Option<PowerState>,
    /// When it said so. Polls that find no change do not move this.
    pub seen_at: Option<Timestamp>,
    /// What the BMC said of itself when it first answered.
    pub identity: BmcIdentity,
    /// Why the BMC could not be used the last time.
    pub problem: Option<BmcProblem>,
    /// The present or last order.
    pub order: Option<PowerOrder>,
    /// The node that may be sending to the BMC. It outlives an order that is cancelled.
    pub turn: Option<Turn>,
    /// Whether a firmware update was sent, and not seen to end. It outlives its order.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_flash: bool,
    /// Whether its iPXE ISO may be in the virtual drive.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_media: bool,
    /// What the leader still has to undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cleanup: Option<Cleanup>,
    /// The passwords to try, in this order. Without one for its BMC, the machine's own is used.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub passwords: Vec<KeptPassword>,
    /// The logins that were refused lately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused_logins: Option<RefusedLogins>,
    /// The highest number of its generated passwords. It outlives them, so that none is generated twice.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub last_password_number: u32,
}

/// Whether a machine is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PowerState {
    /// It is on, or not yet off.
    On,
    /// It is off, or not yet on.
    Off,
}

/// Tells a BMC from one that got its address later.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BmcIdentity {
    /// The GUID of its system.
    pub guid: Option<String>,
    /// The serial of its system.
    pub serial: Option<String>,
}

/// Why a BMC cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(deny_unknown_fields)]
#[error("{detail}")]
pub struct BmcProblem {
    /// The kind of problem.
    pub cause: BmcCause,
    /// What is wrong and what to do, for people.
    pub detail: String,
}

/// The kinds of problems with BMCs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BmcCause {
    /// It does not answer.
    Unreachable,
    /// Its certificate was not accepted.
    Certificate,
    /// It refuses the user or the password.
    Login,
    /// It is another one than before.
    Identity,
    /// It answers with an error, or with nonsense.
    Answer,
}

/// An order to switch a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PowerOrder {
    /// The revision of the order. It identifies it.
    pub order: Revision,
    /// What to do.
    pub action: PowerAction,
    /// How far it has come.
    pub phase: PowerPhase,
    /// The last step that a node was allowed to send.
    pub step: Option<PowerStep>,
    /// The orders with which it shares a limit.
    pub batch: Option<Batch>,
    /// For a netboot: the install, and how often the machine was cycled for it.
    pub install: Option<(Revision, u32)>,
    /// When it was ordered.
    pub ordered_at: Timestamp,
    /// Who ordered it.
    pub ordered_by: Actor,
    /// When and why it ended.
    pub ended: Option<Ended>,
    /// What it changes besides the power.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Box<BmcChange>>,
    /// The path of the BMC's task for this change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<String>,
    /// The version that its update replaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_version: Option<String>,
    /// Whether it has stopped a running machine that it means to start again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_powered_off: bool,
    /// How many changes of volumes were left when the last one was sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_changes_left: Option<u32>,
    /// The serials of the machine's disks whose volumes it deletes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_disks: Vec<String>,
}

/// The orders of one command for many machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Batch {
    /// Its name. A machine gets one order with it, however often the request is sent.
    pub name: String,
    /// How many of its orders may run at a time.
    pub at_once: u32,
}

/// What a power action does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum PowerAction {
    /// Powers the machine on.
    On,
    /// Powers it off immediately, without a shutdown.
    Off,
    /// Powers it off, sees that it is off, and powers it on.
    Cycle,
    /// Presses its reset button.
    Reset,
    /// As `cycle`, and asks it to boot from the network once.
    Netboot,
    /// Asks its OS to shut down, and waits until it is off.
    Shutdown,
    /// Applies BIOS settings.
    #[schemars(skip)]
    Bios,
    /// Updates firmware.
    #[schemars(skip)]
    Firmware,
    /// Ejects the virtual media of an install that has ended.
    #[schemars(skip)]
    Eject,
    /// Changes the password of the BMC.
    #[schemars(skip)]
    Password,
    /// Creates and deletes RAID volumes.
    #[schemars(skip)]
    Raid,
}

/// What is sent to a BMC. An order never goes back to an earlier step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PowerStep {
    /// BIOS settings, virtual media, a password or a volume. May be repeated.
    Configure,
    /// The start of a firmware update. Is never repeated.
    Flash,
    /// Is never repeated: it is a press of the power button, and a second one could start the machine.
    Shutdown,
    /// May be repeated.
    Off,
    /// May be repeated.
    On,
    /// Is never repeated.
    Reset,
}

/// How far an order has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PowerPhase {
    /// Nothing was sent yet.
    Waiting,
    /// A node was allowed to send.
    Running,
    /// The machine is as it was ordered.
    Done,
    /// It is not.
    Failed,
    /// Nobody knows whether the BMC did it.
    Unknown,
    /// The order was cancelled.
    Cancelled,
}

/// The permission of one node to send to a BMC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Turn {
    /// The revision at which it was given. It identifies it.
    pub id: Revision,
    /// The node.
    pub node: NodeId,
    /// When it was given.
    pub at: Timestamp,
}

/// What a node found when it asked a BMC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reading {
    /// The machine.
    pub machine: Uuid,
    /// The address of its BMC. A reading of an earlier address is ignored.
    pub address: String,
    /// The last state that the BMC said, and when.
    pub state: Option<(PowerState, Timestamp)>,
    /// What it said of itself.
    pub identity: BmcIdentity,
    /// Why it cannot be used now.
    pub problem: Option<BmcProblem>,
    /// What became of the logins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Box<LoginOutcome>>,
}

impl Turn {
    /// For how long a node may send after it has asked for a turn, in seconds.
    pub const SEND_SECS: u64 = 5;

    /// For how long after a turn no other node gets one, in seconds.
    pub const KEPT_SECS: u64 = 15;

    /// Whether other nodes must still wait.
    pub fn is_kept(&self, now: Timestamp) -> bool {
        now < self.at.plus_secs(Self::KEPT_SECS)
    }
}

impl Batch {
    /// The limit if a request has none.
    pub const AT_ONCE: u32 = 10;

    /// The highest limit.
    pub const AT_ONCE_MAX: u32 = 1000;
}

impl PowerAction {
    /// Whether the machine is meant to be off afterwards.
    pub fn ends_off(self) -> bool {
        matches!(self, Self::Off | Self::Shutdown)
    }

    /// Whether its name is all that a request needs.
    pub fn is_plain(self) -> bool {
        self != Self::Eject && self.service().is_none()
    }

    /// What it gives a machine, if nothing else may use the machine meanwhile.
    pub fn service(self) -> Option<&'static str> {
        match self {
            Self::Bios => Some("BIOS settings"),
            Self::Firmware => Some("firmware"),
            Self::Password => Some("a new BMC password"),
            Self::Raid => Some("RAID volumes"),
            _ => None,
        }
    }
}

impl PowerStep {
    /// Whether an order may get a second turn for it.
    pub fn is_repeatable(self) -> bool {
        matches!(self, Self::Configure | Self::Off | Self::On)
    }
}

impl BmcChange {
    /// The power action that makes it.
    pub fn action(&self) -> PowerAction {
        match self {
            Self::Bios(_) => PowerAction::Bios,
            Self::Firmware(_) => PowerAction::Firmware,
            Self::VirtualMedia => PowerAction::Netboot,
            Self::NewPassword | Self::OwnPassword => PowerAction::Password,
            Self::Raid(_) => PowerAction::Raid,
        }
    }
}

impl Cleanup {
    /// Whether an order gives each setting that may be pending a value of its own.
    pub fn is_overruled_by(&self, order: &PowerOrder) -> bool {
        let Some(BmcChange::Bios(wanted)) = order.change.as_deref() else {
            return false;
        };
        !self.raid && self.bios.keys().all(|name| wanted.contains_key(name))
    }
}

impl PowerOrder {
    /// Whether it may have been cancelled while the BMC worked on a change of settings or volumes.
    pub fn may_be_unanswered(&self) -> bool {
        self.phase == PowerPhase::Cancelled
            && self.step == Some(PowerStep::Configure)
            && self.task.is_none()
    }

    /// Whether it may delete RAID volumes.
    pub fn may_erase(&self) -> bool {
        matches!(self.change.as_deref(), Some(BmcChange::Raid(raid)) if raid.may_erase)
    }

    /// Its action and its change, for the audit log.
    pub fn summary(&self) -> String {
        match &self.change {
            Some(change) => format!("{} ({change})", self.action),
            None => self.action.to_string(),
        }
    }
}

impl Power {
    /// Whether a firmware update may still run that no node follows. Only a person ends this.
    pub fn has_flash_in_doubt(&self) -> bool {
        self.may_flash && self.open_order().is_none()
    }

    /// The kept passwords that may be sent to this BMC, in the order in which to try them.
    pub fn passwords_for<'a>(&'a self, bmc: &'a Bmc) -> impl Iterator<Item = &'a KeptPassword> {
        self.passwords.iter().filter(|kept| kept.is_for(bmc))
    }

    /// Whether the password of its BMC is being changed. Other logins wait meanwhile.
    pub fn changes_password(&self) -> bool {
        self.open_order()
            .is_some_and(|order| order.action == PowerAction::Password)
    }

    /// Whether the last login was refused, or the BMC lacks a permission.
    pub fn has_login_problem(&self) -> bool {
        let problem = self.problem.as_ref();
        problem.is_some_and(|problem| problem.cause == BmcCause::Login)
    }

    /// Its order, if that has not ended.
    pub fn open_order(&self) -> Option<&PowerOrder> {
        self.order.as_ref().filter(|it| it.ended.is_none())
    }

    /// Its clean-up, if that may run now. It comes before the next action, unless that one is to stop the machine.
    pub fn due_cleanup(&self) -> Option<&Cleanup> {
        let must_wait = self
            .open_order()
            .is_some_and(|order| order.step.is_some() || order.action.ends_off());
        self.cleanup
            .as_ref()
            .filter(|_| !must_wait && !self.may_flash)
            .filter(|cleanup| {
                !cleanup.has_failed
                    || self.open_order().is_some_and(|order| {
                        !matches!(order.action, PowerAction::Eject | PowerAction::Password)
                            && !cleanup.is_overruled_by(order)
                    })
            })
    }

    /// Whether a clean-up has yet to be tried.
    pub fn is_cleaning_up(&self) -> bool {
        self.cleanup
            .as_ref()
            .is_some_and(|cleanup| !cleanup.has_failed)
    }

    /// Whether its latest order is of this batch.
    pub fn had(&self, batch: &Batch) -> bool {
        self.order
            .iter()
            .flat_map(|it| &it.batch)
            .any(|it| it.name == batch.name)
    }

    /// The problem, if a BMC with this identity is not the recorded one.
    pub fn check_identity(&self, found: &BmcIdentity) -> Result<(), BmcProblem> {
        if self.identity.is_respelled_as(found) {
            return Ok(());
        }
        let known = &self.identity;
        let pairs = [(&known.guid, &found.guid), (&known.serial, &found.serial)];
        let mut both = pairs
            .into_iter()
            .filter(|(a, b)| a.is_some() && b.is_some())
            .peekable();
        if *known == BmcIdentity::default() || both.peek().is_some() && both.all(|(a, b)| a == b) {
            return Ok(());
        }
        Err(BmcProblem {
            cause: BmcCause::Identity,
            detail: format!(
                "another controller has this address now: it says {found}, and not {known}; check the address, then \
                 run `muster machines bmc set` again"
            ),
        })
    }
}

impl BmcIdentity {
    /// Whether a BMC has this GUID, in either byte order. None if there is nothing to compare.
    pub(crate) fn has_guid(&self, guid: &str) -> Option<bool> {
        let own = real_uuid(self.guid.as_ref()?)?;
        Some(is_same_uuid(&own, &real_uuid(guid)?))
    }

    /// Whether another identity is this one, once placeholders and the byte order of the GUID are set aside.
    fn is_respelled_as(&self, found: &Self) -> bool {
        let serial = |it: &Self| it.serial.as_deref().and_then(real_serial);
        let is_junk = |guid: &String| parse_uuid(guid).is_some() && real_uuid(guid).is_none();
        if serial(self).is_none() && self.guid.as_ref().is_none_or(is_junk) {
            return true;
        }
        let guids = self.guid.as_ref().zip(found.guid.as_ref());
        let are_same = [
            guids.map(|(own, its)| is_same_uuid(own, its)),
            serial(self).zip(serial(found)).map(|(own, its)| own == its),
        ];
        are_same.contains(&Some(true)) && !are_same.contains(&Some(false))
    }
}

impl fmt::Display for BmcIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.serial, &self.guid) {
            (Some(serial), Some(guid)) => write!(f, "serial {serial}, GUID {guid}"),
            (Some(serial), None) => write!(f, "serial {serial}"),
            (None, Some(guid)) => write!(f, "GUID {guid}"),
            (None, None) => f.write_str("nothing"),
        }
    }
}

words!(PowerState: On = "on", Off = "off");
words!(PowerAction: On = "on", Off = "off", Cycle = "cycle", Reset = "reset", Netboot = "netboot", Shutdown = "shutdown", Bios = "bios", Firmware = "firmware", Eject = "eject", Password = "password", Raid = "raid");
words!(PowerPhase: Waiting = "waiting", Running = "running", Done = "done", Failed = "failed", Unknown = "unknown", Cancelled = "cancelled");
words!(BmcCause: Unreachable = "unreachable", Certificate = "certificate", Login = "login", Identity = "identity", Answer = "answer");

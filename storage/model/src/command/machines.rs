//! The commands about the power and the discovery of machines.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{
    Batch, BmcChange, BmcIdentity, ChangeNote, DiscoveryReport, Mac, MarkSelection, NodeId,
    PowerAction, PowerPhase, PowerStep, Reading, Revision, Sealed, Sha256,
};

/// A write about the power of machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PowerCommand {
    /// Orders that a machine is switched. A netboot belongs to the install of the machine, if it has one.
    Order {
        /// The machine.
        machine: Uuid,
        /// What to do.
        action: PowerAction,
        /// The orders with which it shares a limit.
        batch: Option<Batch>,
    },
    /// Cancels the order of a machine. What was sent already stays done.
    Cancel {
        /// The machine.
        machine: Uuid,
    },
    /// Gives a node the turn to send one step. The id of the turn is the revision of this command.
    Take {
        /// The order, and who asks.
        by: Claimant,
        /// What the node will send.
        step: PowerStep,
        /// What the BMC has just said of itself.
        identity: BmcIdentity,
    },
    /// Ends an order.
    Report {
        /// The order, and who ends it.
        by: Claimant,
        /// How it ended.
        phase: PowerPhase,
        /// Why, for people.
        why: String,
        /// What the BMC said last.
        reading: Option<Reading>,
    },
    /// Stores what has changed at BMCs.
    Saw(Vec<Reading>),
    /// Stores changes of hardware health and firmware.
    SawHealth {
        /// The node that has asked the BMCs.
        node: NodeId,
        /// What they reported.
        readings: Vec<crate::HealthReading>,
    },
    /// Forgets the identity of a machine's BMC, because somebody has named the BMC again.
    Forget {
        /// The machine.
        machine: Uuid,
    },
    /// Lets a cluster that was restored act on machines again.
    Resume,
    /// Orders a power action that changes more than the power.
    Change {
        /// The machine.
        machine: Uuid,
        /// What to change.
        change: BmcChange,
        /// The orders with which it shares a limit.
        batch: Option<Batch>,
    },
    /// Stores what a node has learned during a change.
    Note {
        /// The order, and who has learned it.
        by: Claimant,
        /// What it has learned.
        note: ChangeNote,
    },
    /// A node asks for the turn to send a step of a clean-up.
    TakeForCleanup {
        /// The node, with the revision of the action that is cleaned up.
        by: Claimant,
        /// `configure` or `on`.
        step: PowerStep,
    },
    /// A node has finished a clean-up, or has given up.
    EndCleanup {
        /// The node.
        by: Claimant,
        /// Why it has given up.
        failure: Option<String>,
    },
    /// A person says that no firmware is being flashed, so that the machine can be powered off again.
    ConfirmFlashEnded {
        /// The machine.
        machine: Uuid,
    },
    /// Lets one node log in to a BMC that has refused logins.
    ReserveLogins {
        /// The machine.
        machine: Uuid,
        /// The refusals that the node knows of. If there are others, it gets no reservation.
        known: crate::RefusedLogins,
    },
    /// Replaces a kept password with the same one, encrypted by a newer key.
    ResealPassword {
        /// The machine.
        machine: Uuid,
        /// The id of the password.
        id: Sha256,
        /// Its new form.
        sealed: Sealed,
    },
    /// Gives a machine that has no MAC those that its BMC lists.
    SawMacs {
        /// The machine.
        machine: Uuid,
        /// The address of its BMC. A reading of an earlier address is ignored.
        address: String,
        /// The MACs.
        macs: Vec<Mac>,
    },
}

impl PowerCommand {
    /// The order that boots a machine into its install.
    pub fn netboot(machine: Uuid, by_virtual_media: bool, batch: Option<Batch>) -> Self {
        match by_virtual_media {
            true => Self::Change {
                machine,
                change: BmcChange::VirtualMedia,
                batch,
            },
            false => Self::Order {
                machine,
                action: PowerAction::Netboot,
                batch,
            },
        }
    }
}

/// A node that works on an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Claimant {
    /// The machine.
    pub machine: Uuid,
    /// The revision of the order.
    pub order: Revision,
    /// The node.
    pub node: NodeId,
    /// The last turn that it got for this order.
    pub turn: Option<Revision>,
}

/// A write about discovery. To accept a machine is to write a machine with its MAC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiscoveryCommand {
    /// Stores what a machine says that nobody knows.
    Found(DiscoveryReport),
    /// Stores what a known machine says.
    Inventory {
        /// The machine.
        machine: Uuid,
        /// What it says.
        sighting: DiscoveryReport,
    },
    /// Lets the rules decide about a machine whose agent is waiting now.
    Judge {
        /// The machine.
        mac: Mac,
        /// Its agent. Refused if the stored hardware is from another boot.
        agent: Sha256,
    },
    /// Lets a discovered machine boot its disk from now on.
    Ignore {
        /// The machine.
        mac: Mac,
    },
    /// Takes a machine off the list. It comes back when it next reports.
    Forget {
        /// The machine.
        mac: Mac,
    },
    /// Forgets the machines that have not been seen for long. The leader proposes this by itself.
    Expire,
    /// Forgets former marks, so that they take no memory and recognise no machine.
    ForgetMarks {
        /// Which ones.
        selection: MarkSelection,
        /// The user accepts that rules go on, although a full budget has kept marks from being stored.
        resume_rules: bool,
    },
}

/// A new name for a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MachineRename {
    /// The machine.
    pub machine: Uuid,
    /// The revision of the machine from which `sealed` was made.
    pub read: Revision,
    /// The new name.
    pub name: String,
    /// All of its secrets, encrypted for the new name.
    pub sealed: BTreeMap<String, Sealed>,
}

//! What a power action can change through a BMC besides the power (ADR 35).

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{KeptPassword, RaidChange, Revision};

/// BIOS settings, by the vendor's names.
pub type BiosSettings = BTreeMap<String, Value>;

/// The param that has the wanted BIOS settings of a machine.
pub const BIOS_PARAM: &str = "bios-settings";

/// A change that is made through a BMC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BmcChange {
    /// Gives BIOS settings these values, and restarts the machine.
    Bios(BiosSettings),
    /// Updates firmware.
    Firmware(FirmwareUpdate),
    /// Boots the machine once from its iPXE ISO.
    VirtualMedia,
    /// Gives the BMC a new password that Muster generates.
    NewPassword,
    /// The same, unless it has such a password.
    OwnPassword,
    /// Creates and deletes RAID volumes.
    Raid(RaidChange),
}

/// An update of the firmware of one component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(example = serde_json::json!({"artifact": "firmware/bios.bin", "component": "bios", "version": "2.4.1"}))]
#[serde(deny_unknown_fields)]
pub struct FirmwareUpdate {
    /// Path of the artifact with the vendor's image.
    #[schemars(extend("examples" = ["firmware/bios.bin"]))]
    pub artifact: String,
    /// The component that the image is for: `bios`, `bmc`, or an id or a name from the firmware inventory.
    #[schemars(extend("examples" = ["bios"]))]
    pub component: String,
    /// The version that the BMC reports afterwards. A machine that has it already is left alone.
    #[schemars(extend("examples" = ["2.4.1"]))]
    pub version: String,
}

/// What a node has learned during a change, and the next leader must know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeNote {
    /// The BMC reports its progress at this path.
    Task(String),
    /// The flash was seen to end, or has never begun.
    FlashEnded,
    /// The component had this version before its update.
    FormerVersion(String),
    /// The BMC is about to get this password.
    SendsPassword(Box<KeptPassword>),
    /// The BMC is about to get the first of so many changes of volumes.
    SendsVolumeChange(u32),
    /// The data of volumes or drives is about to be lost. Each has its WWNs and serials.
    Erases(Vec<Vec<String>>),
}

/// What a failed or cancelled power action may have left behind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cleanup {
    /// The revision of that action.
    pub order: Revision,
    /// The BIOS settings that may still be pending.
    pub bios: BiosSettings,
    /// The path of the BMC's task for them.
    pub task: Option<String>,
    /// Whether the ISO may be in the virtual drive.
    pub media: bool,
    /// Whether the machine was running, and may be off now.
    pub power_on: bool,
    /// Whether its OS may still be shutting down.
    pub awaits_off: bool,
    /// Whether it has failed once. It is then tried again before each action that could apply the settings.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
    /// Whether a job for a RAID volume may be waiting for a restart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub raid: bool,
    /// Whether the BMC may still be working on a request of that action.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_doubt: bool,
}

impl Cleanup {
    /// Whether there is anything to do.
    pub fn is_needed(&self) -> bool {
        !self.bios.is_empty() || self.media || self.raid || self.power_on
    }
}

/// Whether a BIOS setting may hold a password or its hash. Muster neither shows nor sets these.
pub fn is_bios_password(name: &str) -> bool {
    let name = name.to_lowercase();
    let words = ["password", "passwd", "passphrase", "pwd", "secret"];
    words.iter().any(|word| name.contains(word))
}

impl fmt::Display for FirmwareUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} to {} from {}",
            self.component, self.version, self.artifact
        )
    }
}

/// It has no values of BIOS settings, because these come from params that a reader may not see.
impl fmt::Display for BmcChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bios(settings) => {
                f.write_str(&Vec::from_iter(settings.keys().cloned()).join(", "))
            }
            Self::Firmware(update) => write!(f, "{update}"),
            Self::VirtualMedia => f.write_str("from virtual media"),
            Self::NewPassword => f.write_str("a new password"),
            Self::OwnPassword => f.write_str("a password of its own"),
            Self::Raid(change) => write!(f, "{change}"),
        }
    }
}

//! The BMCs of machines, and orders to switch them.

use muster_model::access::{Scope, Verb};
use muster_model::{
    BmcCause, BmcProtocol, FirmwareUpdate, PowerAction, PowerPhase, PowerState, Sha256,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cluster::Nothing;
use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, delete, get, post, put};
use crate::values::{DIGEST, Done, REVISION, Time};

endpoints! {
    /// Whether a machine is on, and its latest power order.
    pub const GET_POWER: Endpoint<Power, (), PowerQuery> = get("/machines/{key}/power", OfKind(Verb::Read));
    /// Order that a machine is switched. The answer comes when the order is committed, not when it is done.
    pub const ORDER_POWER: Endpoint<Power, NewPowerOrder> =
        post("/machines/{key}/power", OfKind(Verb::Power)).dry(Dry::Report).conditional().statuses(&[201]);
    /// Cancel the power order of a machine. What was sent already stays done.
    pub const CANCEL_POWER: Endpoint<Done> = delete("/machines/{key}/power", OfKind(Verb::Power)).dry(Dry::Report).conditional();
    /// Read the BIOS settings of a machine from its BMC, and compare them with its param `bios-settings`.
    pub const GET_BIOS: Endpoint<Bios> = get("/machines/{key}/bios", OfKind(Verb::Firmware)).refuses(&[409]);
    /// Request that a machine gets the BIOS settings of its param `bios-settings`. It is restarted if they differ.
    pub const APPLY_BIOS: Endpoint<Power, Nothing> =
        post("/machines/{key}/bios", OfKind(Verb::Firmware)).dry(Dry::Report).conditional().statuses(&[201]);
    /// Request a firmware update. It may restart the machine.
    pub const UPDATE_FIRMWARE: Endpoint<Power, FirmwareUpdate> =
        post("/machines/{key}/firmware/update", OfKind(Verb::Firmware)).dry(Dry::Report).conditional().statuses(&[201]);
    /// Confirm that no firmware is being flashed, so that the machine takes power actions again.
    pub const CONFIRM_FLASH_ENDED: Endpoint<Done> =
        delete("/machines/{key}/firmware/update", OfKind(Verb::Firmware)).dry(Dry::Report).conditional();
    /// Name the controller of a machine, and try it.
    pub const SET_BMC: Endpoint<TriedBmc, NewBmc> = put("/machines/{key}/bmc", OfKind(Verb::Power)).dry(Dry::Report);
    /// Request that the BMC of a machine gets a new password, which Muster generates.
    pub const ROTATE_BMC_PASSWORD: Endpoint<Power, Nothing> =
        post("/machines/{key}/bmc/password", OfKind(Verb::RotatePassword)).dry(Dry::Report).conditional().statuses(&[201]);
    /// Read the password of a machine's BMC, also while the secrets of a deleted machine are kept. This is in the audit log.
    pub const GET_BMC_PASSWORD: Endpoint<BmcPasswords> = get("/machines/{key}/bmc/password", OfKind(Verb::ReadPassword)).refuses(&[409]);
    /// Read the RAID volumes of a machine from its BMC, and compare them with its param `raid-volumes`.
    pub const GET_RAID: Endpoint<Raid> = get("/machines/{key}/raid", OfKind(Verb::Raid)).refuses(&[409]);
    /// Request that a machine gets the volumes of its param `raid-volumes`. It is powered on or restarted if that is needed.
    pub const APPLY_RAID: Endpoint<Power, RaidRequest> =
        post("/machines/{key}/raid", OfKind(Verb::Raid)).dry(Dry::Report).conditional().statuses(&[201]);
    /// Ask the BMC of a machine which features it offers. This only reads, and can take a minute.
    pub const CHECK_BMC: Endpoint<BmcCheck> = get("/machines/{key}/bmc/check", OfKind(Verb::Firmware)).refuses(&[409]);
    /// Let a cluster that was restored switch machines and apply rules again.
    pub const RESUME_CLUSTER: Endpoint<Done, Nothing> = post("/cluster/resume", Permission(Verb::Admin, Scope::Cluster));
}

queries! {
    /// How new the state must be.
    pub struct PowerQuery {
        /// `true`: ask the BMC now. Default: what it said last.
        pub fresh?: bool,
    }
}

/// A request to power a machine on or off.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"action": "on"}))]
#[serde(deny_unknown_fields)]
pub struct NewPowerOrder {
    /// What to do.
    pub action: PowerAction,
}

/// A request to give a machine its RAID volumes.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"erase": false}))]
#[serde(deny_unknown_fields)]
pub struct RaidRequest {
    /// Also delete the volumes that are not wanted, and take drives that may have data. This needs the permission `install`.
    #[serde(default)]
    pub erase: bool,
}

/// The BMC of a machine.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"address": "ipmi://127.0.0.1:9", "user": "root", "password": "seven-green-herons"}))]
#[serde(deny_unknown_fields)]
pub struct NewBmc {
    /// Its host name, IP address or URL. Or its MAC, if it has a lease from this cluster.
    pub address: String,
    /// The user with which nodes log in.
    pub user: String,
    /// The password of this user.
    pub password: String,
    /// How nodes talk to it. Default: what the URL says; else Redfish if its certificate is accepted, and IPMI if not.
    pub protocol: Option<BmcProtocol>,
    /// Accept the certificate with this SHA-256.
    pub certificate: Option<Sha256>,
    /// Accept the certificate that it shows now.
    #[serde(default)]
    pub accept_certificate: bool,
}

words! {
    /// Whether a machine is on.
    pub enum Switched from PowerState { On = "on", Off = "off" }
}

words! {
    /// What a power action does.
    pub enum PowerActionWord from PowerAction {
        On = "on", Off = "off", Cycle = "cycle", Reset = "reset", Netboot = "netboot",
        Shutdown = "shutdown", Bios = "bios", Firmware = "firmware", Eject = "eject", Password = "password", Raid = "raid",
    }
}

words! {
    /// How far a power action has come.
    pub enum PowerProgress from PowerPhase {
        Waiting = "waiting", Running = "running", Done = "done", Failed = "failed", Unknown = "unknown", Cancelled = "cancelled",
    }
}

words! {
    /// Why a BMC cannot be used.
    pub enum Cause from BmcCause {
        Unreachable = "unreachable", Certificate = "certificate", Login = "login", Identity = "identity", Answer = "answer",
    }
}

words! {
    /// Whether a BMC offers what a feature needs.
    pub enum Support { Yes = "yes", No = "no", Unknown = "unknown" }
}

words! {
    /// What Muster knows of a BMC password.
    pub enum PasswordState { InUse = "in_use", Untried = "untried", Fallback = "fallback", Earlier = "earlier" }
}

words! {
    /// What `raid apply` does with a volume.
    pub enum VolumeChange { Keep = "keep", Create = "create", Delete = "delete" }
}

answers! {
    /// The passwords that Muster keeps for the BMC of a machine.
    pub struct BmcPasswords {
        /// Name of the machine.
        pub machine: String = "m1",
        /// The one that Muster tries first, and then all others.
        pub passwords: Vec<BmcPassword>,
    }

    /// One password of a BMC.
    pub struct BmcPassword {
        /// The address of the BMC.
        pub address: String = "10.77.1.50",
        /// The user.
        pub user: String = "root",
        /// The password.
        pub password: String = "seven-green-herons",
        /// `untried`: it is tried first, and has not worked yet. `fallback`: it is tried if the first is refused. `earlier`: it
        /// is for an earlier address, user or certificate, or of a deleted machine.
        pub state: PasswordState,
        /// When Muster has generated it. Null if somebody has given it.
        pub generated_at: Option<Time>,
    }

    /// The RAID controllers and volumes of a machine.
    pub struct Raid {
        /// Name of the machine.
        pub machine: String = "m1",
        /// Whether it has the param `raid-volumes`.
        pub is_declared: bool,
        /// Why it cannot get the wanted volumes.
        pub problem: Option<String> = "volume `os`: RAID.SL.3-1 has no RAID 6, only 0, 1, 10",
        /// The volumes that it has or should have.
        pub volumes: Vec<RaidVolume>,
        /// The drives of its RAID controllers.
        pub drives: Vec<RaidDrive>,
    }

    /// One RAID volume.
    pub struct RaidVolume {
        /// The id of its controller.
        #[serde(rename = "controller")]
        pub raid_controller: String = "RAID.SL.3-1",
        /// Its name.
        pub name: String = "os",
        /// Its level.
        pub level: String = "RAID1",
        /// The ids of its drives.
        pub drives: Vec<String> = ["Disk.Bay.0", "Disk.Bay.1"],
        /// Its WWN, by which a storage layout can select it.
        pub wwn: Option<String> = "600062b2218e23802fdc23942a65f7aa",
        /// What `raid apply` does with it.
        pub change: VolumeChange,
        /// Whether that destroys data, and so needs `erase`.
        pub erases: bool,
    }

    /// One drive of a RAID controller.
    pub struct RaidDrive {
        /// The id of its controller.
        #[serde(rename = "controller")]
        pub raid_controller: String = "RAID.SL.3-1",
        /// The model of its controller.
        #[serde(rename = "controller_model")]
        pub raid_controller_model: String = "PERC H755 Front",
        /// Its id.
        pub id: String = "Disk.Bay.0",
        /// Its serial.
        pub serial: String = "S5YJNA0R700123",
        /// Its size in GB.
        pub size_gb: u64 = 960,
        /// `ssd` or `hdd`.
        pub media: Option<String> = "ssd",
        /// The name of the volume that it is in.
        pub volume: Option<String> = "os",
    }

    /// Which features of Muster a BMC offers.
    pub struct BmcCheck {
        /// Name of the machine.
        pub machine: String = "m1",
        /// The result for each feature.
        pub features: Vec<BmcFeature>,
        /// The answers of the BMC without secrets, serials and addresses, for a bug report.
        pub recording: Value = json!({"format": 1, "resources": {}}),
    }

    /// One feature of a BMC.
    pub struct BmcFeature {
        /// Its name.
        pub feature: String = "virtual_media",
        /// Whether the BMC offers what it needs.
        pub support: Support,
        /// How Muster would use it, or why it cannot.
        pub detail: String = "the BMC has no virtual CD drive",
    }

    /// The power of a machine.
    pub struct Power {
        /// Name of the machine.
        pub machine: String = "m1",
        /// UUID of the machine.
        pub uuid: String = crate::machines::UUID,
        /// The last state that its BMC said.
        pub state: Option<Switched>,
        /// When it said so. Polls that find no change do not move this.
        pub seen_at: Option<Time>,
        /// The serial that its BMC says.
        pub serial: Option<String> = "7XK2Q53",
        /// The GUID that its BMC says.
        pub guid: Option<String> = "4c4c4544-0058-4b10-8032-b7c04f513533",
        /// Why the BMC cannot be used, for programs.
        pub cause: Option<Cause>,
        /// Why it cannot be used, for people.
        pub problem: Option<String> = "the BMC at 10.77.1.50 does not answer",
        /// Its latest power action.
        pub order?: Option<PowerOrder>,
        /// Whether a firmware update was sent, and not seen to end. The machine then takes no power action.
        pub may_flash?: bool,
        /// Whether Muster is still undoing a failed or cancelled power action.
        pub cleaning_up?: bool,
        /// Whether BIOS values of such an action could not be withdrawn. Actions that may start the machine then try again first.
        pub has_unwanted_bios?: bool,
        /// When Muster has generated the password that the BMC has.
        pub password_generated_at?: Option<Time>,
        /// Whether the BMC was sent a new password, and no login has told yet whether it has that or the old one.
        pub is_password_in_doubt?: bool,
        /// Whether Muster logs in with an earlier password, because the one that was given last does not work.
        pub uses_earlier_password?: bool,
        /// In the answer to a request: who uses the machine, and whether a new BMC password will lack a backup.
        pub warnings?: Vec<String> = ["machine `m1` is in use; this request can shut down its OS"],
    }

    /// A power action on a machine, and its progress.
    pub struct PowerOrder {
        /// The revision of the power action. It identifies it.
        pub id: u64 = REVISION,
        /// What it does.
        pub action: PowerActionWord,
        /// What it changes besides the power, for people.
        pub change?: Option<String> = "bios to 2.4.1 from firmware/bios.bin",
        /// How far it has come.
        pub phase: PowerProgress,
        /// The power actions with which it shares a limit.
        pub batch: Option<String> = "rack-12-on",
        /// When it was requested.
        pub ordered_at: Time,
        /// Who requested it.
        pub ordered_by: String = "admin",
        /// When it ended.
        pub ended_at: Option<Time>,
        /// Why it ended.
        pub why: Option<String> = "it is on",
        /// Of a netboot that is done: whether the machine has asked a node what to boot since it was requested.
        pub booted?: Option<bool>,
    }

    /// The BIOS settings of a machine.
    pub struct Bios {
        /// Name of the machine.
        pub machine: String = "m1",
        /// All that the BIOS has or that are wanted, by name. Passwords are left out.
        pub settings: Vec<BiosSetting>,
    }

    /// One BIOS setting.
    pub struct BiosSetting {
        /// The vendor's name for it.
        pub name: String = "SriovGlobalEnable",
        /// The value that is in effect. Null if the BIOS has no such setting.
        pub value: Value = "Disabled",
        /// Its value in the param `bios-settings`. Null if it is not there.
        pub wanted: Value = "Enabled",
        /// The value that the next restart would give it, if that is another one.
        pub pending?: Option<Value> = "Enabled",
        /// Whether another value is wanted than the present or the pending one.
        pub differs: bool,
    }

    /// What came of trying a BMC that was stored.
    pub struct TriedBmc {
        /// The power of its machine.
        #[serde(flatten)]
        pub power: Power,
        /// The SHA-256 of the certificate that is accepted.
        pub certificate: Option<String> = DIGEST,
        /// The SHA-256 of the certificate that it shows, if that is another one.
        pub offered_certificate: Option<String> = DIGEST,
    }
}

//! What only machines have: installs, locks, labels, timelines, params, and what they would boot.

use std::collections::BTreeMap;

use muster_model::access::Scope;
use muster_model::access::Verb::{self, Read, Render, Secrets, Write};
use muster_model::{Arch, InstallPhase, Mac};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::dhcp::Dhcp6Answer;
use crate::dhcp::DhcpNote;
use crate::endpoint::Media::Text;
use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, delete, get, patch, post, put};
use crate::values::{ADDRESS, ADDRESS6, DIGEST, Done, MAC, OpenFields, Page, REVISION, Raw, Time};
use crate::writes::CHECK_WARNING;

pub(crate) const UUID: &str = "6f1c2a9e-3b7d-4c58-9a10-2d4e8b7f5c31";

endpoints! {
    /// Install a machine.
    pub const INSTALL_MACHINE: Endpoint<Install, InstallOrder> =
        post("/machines/{key}/install", OfKind(Verb::Install)).dry(Dry::Report).with_trial().conditional().statuses(&[201]);
    /// The latest install of a machine, and its progress.
    pub const GET_INSTALL: Endpoint<Install> = get("/machines/{key}/install", OfKind(Read));
    /// Cancel the install of a machine. It boots from its disk.
    pub const CANCEL_INSTALL: Endpoint<Done> =
        delete("/machines/{key}/install", OfKind(Verb::Install)).dry(Dry::Report).conditional();
    /// Lock a machine, so that nobody changes, installs or deletes it.
    pub const LOCK_MACHINE: Endpoint<CurrentLock, NewLock> =
        put("/machines/{key}/lock", OfKind(Write)).dry(Dry::Report).conditional();
    /// Rename a machine. It keeps its UUID and everything else. You need `write` on it under both names.
    pub const RENAME_MACHINE: Endpoint<RenamedMachine, NewName> =
        post("/machines/{key}/rename", OfKind(Write)).dry(Dry::Report).conditional();
    /// Unlock a machine.
    pub const UNLOCK_MACHINE: Endpoint<Done> = delete("/machines/{key}/lock", OfKind(Write)).dry(Dry::Report).conditional();
    /// Set labels of a machine. A value of null removes the label.
    pub const LABEL_MACHINE: Endpoint<Done, LabelChanges> =
        patch("/machines/{key}/labels", OfKind(Write)).dry(Dry::Report).conditional();
    /// The last report that a machine sent, for example why its install failed.
    pub const GET_REPORT: Endpoint<LastReport> = get("/machines/{key}/report", OfKind(Read));
    /// The timeline of a machine: what nodes recorded of its latest boots.
    pub const GET_TIMELINE: Endpoint<Page<BootStep>> = get("/machines/{key}/timeline", OfKind(Read));
    /// The latest steps of all machines that are booting or have booted lately.
    pub const LIST_BOOTS: Endpoint<Page<Boot>, (), BootsQuery> = get("/boots", Permission(Read, Scope::MACHINES));
    /// The MACs that have recently asked a live node to boot, and belong to no known or discovered machine. Newest first.
    pub const LIST_UNKNOWN_MACHINES: Endpoint<Page<UnknownMachine>> = get("/unknown-machines", Permission(Read, Scope::MACHINES));
    /// The params of a machine, each with its value and where that is set.
    pub const GET_MACHINE_PARAMS: Endpoint<Page<EffectiveParam>> = get("/machines/{key}/params", OfKind(Read));
    /// Machines with their addresses and all their params but the secure ones, for tools such as Ansible.
    pub const LIST_HOSTS: Endpoint<Page<InventoryHost>, (), HostsQuery> = get("/hosts", Permission(Read, Scope::MACHINES));
    /// The values of a machine's secure params.
    pub const GET_MACHINE_SECRETS: Endpoint<Page<Secret>, (), SecretQuery> = get("/machines/{key}/secrets", OfKind(Secrets));
    /// The values of the secure params that a profile sets. Its name may have slashes, so the path ends with it.
    pub const GET_PROFILE_SECRETS: Endpoint<Page<Secret>, (), SecretQuery> =
        get("/profile-secrets/{key}", Permission(Secrets, Scope::Objects(muster_model::ObjectKind::Profile)));
    /// Render a template for a machine.
    pub const RENDER_TEMPLATE: Endpoint<Raw, (), RenderQuery> =
        get("/machines/{key}/render", OfKind(Render)).sends(Text("text/plain")).refuses(&[422]);
    /// Render other contents of a template for a machine, without a write.
    pub const RENDER_DRAFT: Endpoint<Raw, DraftContents, RenderQuery> =
        post("/machines/{key}/render", OfKind(Render)).sends(Text("text/plain"));
    /// What a machine would boot now, and why.
    pub const EXPLAIN_BOOT: Endpoint<BootPlan, (), BootQuery> =
        get("/boot/explain", Permission(Read, Scope::MACHINES)).refuses(&[404]);
}

queries! {
    /// Which secrets.
    pub struct SecretQuery {
        /// Only this param.
        pub param: Option<String>,
    }

    /// Which boots.
    pub struct BootsQuery {
        /// How many seconds to look back. Default: 3600. A boot that has not ended is listed however old it is.
        pub within_secs: Option<u64>,
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }

    /// Which machines.
    pub struct HostsQuery {
        /// Only items that meet this condition, as in `labels.rack in (r1, r2) and not locked`.
        pub r#where: Option<String> = "revision > 0",
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }

    /// What to render.
    pub struct RenderQuery {
        /// Name of the template.
        pub template: String = "preseed",
        /// Render as if the machine booted this bootenv.
        pub bootenv: Option<String> = "debian",
        /// `true`: put placeholders where secrets are, also for a user who may read them. The audit log then gets no entry.
        pub hide_secrets?: bool,
    }

    /// Whose boot to explain.
    pub struct BootQuery {
        /// Name, UUID, MAC or address of the machine.
        pub machine: Option<String> = "m1",
        /// MAC of the machine, instead of `machine`.
        pub mac: Option<Mac> = "52:54:00:00:00:50",
    }
}

/// A request to install a machine.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"bootenv": "debian"}))]
#[serde(deny_unknown_fields)]
pub struct InstallOrder {
    /// The bootenv that installs it.
    pub bootenv: String,
    /// How many times it may boot the installer. Default: the setting `install_attempts`.
    pub attempts: Option<u32>,
    /// Also boot it from the network now, through its BMC. This needs the permission `power`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power: bool,
    /// As `power`, but from an iPXE ISO in the BMC's virtual drive, for networks without PXE.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub virtual_media: bool,
    /// If no machine has this name, create it with these MACs in the same write. This needs the permission `write`. An
    /// existing machine must have all of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub macs: Vec<Mac>,
    /// Public SSH keys that can log in. They become the param `ssh_authorized_keys` of the machine. This needs the permission `write`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ssh_keys: Vec<String>,
    /// User data for the OS: text, base64, or gzip in base64. It becomes the param `user-data` of the machine, and is stored as a
    /// secret. This needs the permission `write`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_data: Option<String>,
}

/// A request to lock a machine.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"reason": "Runs the database"}))]
#[serde(deny_unknown_fields)]
pub struct NewLock {
    /// Why it is locked, for people.
    #[serde(default)]
    pub reason: String,
}

/// A request to rename a machine.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"name": "web2"}))]
#[serde(deny_unknown_fields)]
pub struct NewName {
    /// Its new name.
    pub name: String,
}

/// Labels with their new values. A label without a value is removed.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"rack": "r2", "owner": null}))]
#[serde(transparent)]
pub struct LabelChanges(pub BTreeMap<String, Option<String>>);

/// A draft of a template.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"contents": "{{ machine.name }}"}))]
#[serde(deny_unknown_fields)]
pub struct DraftContents {
    /// The text to render in place of the stored one.
    pub contents: String,
}

/// The lock of a machine, or null if somebody has removed it again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CurrentLock(pub Option<Lock>);

words! {
    /// How far an install has come.
    pub enum Phase from InstallPhase {
        Armed = "armed", Open = "open", Installed = "installed", Failed = "failed", Cancelled = "cancelled",
        Unconfirmed = "unconfirmed",
    }
}

words! {
    /// What happened in a step of a boot.
    pub enum Fact {
        Offered = "offered", Bound = "bound", Loader = "loader", Script = "script", Kernel = "kernel", Initrd = "initrd",
        File = "file", Reported = "reported", Install = "install", Stalled = "stalled",
    }
}

words! {
    /// What a machine would do when it boots.
    pub enum BootTarget { Bootenv = "bootenv", Install = "install", Local = "local", Hold = "hold" }
}

words! {
    /// Why a machine would be told to wait.
    pub enum WaitReason {
        Unregistered = "unregistered", Held = "held", NoBootenv = "no_bootenv", NoMedium = "no_medium",
        Unavailable = "unavailable",
    }
}

words! {
    /// A processor architecture.
    pub enum Architecture from Arch { X86_64 = "x86_64", Arm64 = "arm64" }
}

words! {
    /// Where a machine stands in its pool.
    pub enum PoolState {
        Free = "free", Held = "held", Releasing = "releasing", Failed = "release_failed", Withdrawn = "withdrawn",
    }
}

answers! {
    /// A NIC that has asked to boot, and belongs to no known or discovered machine.
    pub struct UnknownMachine {
        /// Its MAC.
        pub mac: String = MAC,
        /// The address that it last had or was offered.
        pub address: Option<String> = ADDRESS,
        /// When it first asked.
        pub first_seen: Time,
        /// When it last asked.
        pub last_seen: Time,
        /// How many of its requests the nodes have seen. One boot makes several.
        pub times: u32 = 3,
        /// What it gets now: `hold`, `local` or a bootenv.
        pub boots: String = "hold",
        /// A machine that has never booted, and whose MAC looks like a typo of this one.
        pub similar_to: Option<String> = "m1",
    }

    /// A machine that was offered to a pool.
    pub struct PooledMachine {
        /// Name of the machine.
        pub machine: String = "m1",
        /// UUID of the machine.
        pub uuid: String = UUID,
        /// Its pool.
        pub pool: String = "ci",
        /// Where it stands.
        pub phase: PoolState,
        /// Since when it has this phase.
        pub since: Time,
        /// Who holds it. Until its release has succeeded: who has held it.
        pub holder: Option<String> = "build-42",
        /// The user who has claimed it.
        pub user: Option<String> = "deploy",
        /// The job of its release, or that of its claim workflow.
        pub job: Option<u64> = 7,
        /// Why that job has failed, why it was withdrawn or set aside, or why claims do not get it.
        pub why: Option<String> = "the job was cancelled",
        /// True if this is from before a restore, so that the machine may have a new holder.
        pub restored?: Option<bool>,
        /// When its claim expires at the earliest.
        pub expires_at?: Option<Time>,
        /// True if it is free, but claimed last because its install has failed.
        pub set_aside?: Option<bool>,
        /// True if it is held, and the claim workflow of its pool has not succeeded yet.
        pub preparing?: Option<bool>,
    }

    /// A machine as other tools need it. What you may not read is empty.
    pub struct InventoryHost {
        /// Its name.
        pub name: String = "m1",
        /// Its UUID.
        pub uuid: String = UUID,
        /// The address that its name stands for: a leased one, or else a reserved one.
        pub address: Option<String> = ADDRESS,
        /// The addresses that its NICs have taken by DHCPv6, the one of its last boot first.
        pub addresses6?: Vec<String> = [ADDRESS6],
        /// The MACs of its NICs.
        pub macs: Vec<String> = [MAC],
        /// The names of its profiles.
        pub profiles: Vec<String> = ["web"],
        /// Its labels.
        pub labels: BTreeMap<String, String> = json!({"rack": "r1"}),
        /// Its params, also those from profiles and defaults. Only the user of its claim gets those of the claim.
        pub params: OpenFields = json!({"timezone": "Europe/Paris"}),
        /// Its params without those of its claim.
        pub site_params?: Option<OpenFields> = json!({"timezone": "Europe/Paris"}),
        /// Absent, because `params` has no values of another user's claim.
        pub tenant_params?: Vec<String> = ["timezone"],
        /// Its status.
        pub status?: Option<String> = "installed",
        /// Why it has this status.
        pub status_reason?: Option<String> = "debian",
        /// The phase of its latest install.
        pub phase: Option<String> = "installed",
        /// The machine pool that it is in.
        pub pool: Option<String> = "ci",
        /// Where it stands in its pool, if it was offered to one.
        pub claim_phase?: Option<PoolState>,
        /// Who holds it now. Null once its release has begun.
        pub holder: Option<String> = "build-42",
    }

    /// A request to install a machine, and its progress.
    pub struct Install {
        /// Name of the machine.
        pub machine: String = "m1",
        /// UUID of the machine.
        pub uuid: String = UUID,
        /// The revision of the request. It identifies this install.
        pub order: u64 = REVISION,
        /// The bootenv that installs the machine.
        pub bootenv: String = "debian",
        /// Until it ends: what people call the OS, if the name of the bootenv does not say it.
        pub title?: Option<String> = "Debian 12",
        /// How far the install has come.
        pub phase: Phase,
        /// The number of the present attempt, or 0 before the first.
        pub attempt: u32 = 1,
        /// The most attempts that it can take.
        pub attempts: u32 = 3,
        /// Whether a node has sent the kernel of the present attempt.
        pub started: bool,
        /// When it was requested.
        pub ordered_at: Time,
        /// Who requested it.
        pub ordered_by: String = "admin",
        /// When its boot script was last served.
        pub served_at: Option<Time>,
        /// The node that served the script.
        pub served_by: Option<String> = "n1",
        /// When it ended.
        pub ended_at: Option<Time>,
        /// Why it ended.
        pub why: Option<String> = "cancelled by admin",
        /// Until it ends, if the hardware of the machine is known: the disks that it erases.
        pub erases?: Vec<String> = ["nvme0n1, 960.1 GB, serial S4EVNX0N"],
        /// In a dry run, if `erases` is not known: the disks that its params choose, in words, if you may read these params.
        pub chosen_disks?: Option<String> = "the smallest disk",
        /// True if it was requested before a restore. It then gets no attempt until somebody requests it again.
        pub suspended?: Option<bool>,
        /// In the answer to the request: who uses the machine, what the checks of the bootenv warn about, and whether
        /// DHCP sends the machine to another boot server.
        pub warnings?: Vec<String> = [CHECK_WARNING],
    }

    /// The lock of a machine. A locked machine cannot be changed, installed or deleted.
    pub struct Lock {
        /// Name of the machine.
        pub machine: String = "m1",
        /// UUID of the machine.
        pub uuid: String = UUID,
        /// Why it is locked.
        pub reason: String = "Runs the database",
        /// When it was locked.
        pub at: Time,
        /// Who locked it.
        pub by: String = "admin",
    }

    /// A machine after a rename.
    pub struct RenamedMachine {
        /// Its new name.
        pub name: String = "web2",
        /// Its UUID.
        pub uuid: String = UUID,
        /// What still has the old name.
        pub warnings?: Vec<String> = ["role `web` names this machine as `web1`; change it there too"],
    }

    /// The last report of a machine.
    pub struct LastReport {
        /// When it was stored.
        pub at: Time,
        /// The text that the machine sent.
        pub body: String = "installed on /dev/sda",
    }

    /// A step of a boot. Its further fields depend on `fact`.
    pub struct BootStep {
        /// What happened.
        pub fact: Fact,
        /// When it was first seen.
        pub at: Time,
        /// When it was last seen, if it was repeated.
        pub until: Option<Time>,
        /// How many times in a row it was seen.
        pub times: u32 = 1,
        /// The node that saw it.
        pub node: Option<String> = "n1",
        /// The address that was offered or bound.
        pub address?: Option<String> = ADDRESS,
        /// The IPv6 address that was offered or bound.
        pub address6?: Option<String> = ADDRESS6,
        /// True if another DHCP server hands out the addresses. An offer then has only boot data.
        pub proxy?: Option<bool>,
        /// The loader that was sent.
        pub name?: Option<String> = "snponly.efi",
        /// What the script boots.
        pub boots?: Option<String> = "debian",
        /// The revision from which the script was made.
        pub revision?: Option<u64> = REVISION,
        /// The attempt of the install.
        pub attempt?: Option<u32> = 1,
        /// The file that was sent.
        pub path?: Option<String> = "debian/vmlinuz",
        /// How far the machine has come with the file, if that is an image.
        pub download?: Option<Download>,
        /// How the install ended.
        pub phase?: Option<Phase>,
        /// Why the install ended, why a script told the machine to wait, or why it has nothing to load after its offer.
        pub why?: String = "cancelled by admin",
    }

    /// The download of an image, as its machine reports it.
    pub struct Download {
        /// The address of the machine that has sent most of it. Null if the nodes have.
        pub peer: Option<String> = ADDRESS,
        /// How many bytes have arrived.
        pub received: u64 = 400_000_000,
        /// How many bytes it has.
        pub size: u64 = 900_000_000,
        /// The average rate.
        pub bytes_per_sec: u64 = 1_100_000_000,
    }

    /// The latest steps of a machine.
    pub struct Boot {
        /// Name of the machine.
        pub machine: String = "m1",
        /// UUID of the machine.
        pub uuid: String = UUID,
        /// Its steps, the oldest first. Those of an install begin with its request.
        pub steps: Vec<BootStep>,
    }

    /// The value that a param has for a machine.
    pub struct EffectiveParam {
        /// Name of the param.
        pub name: String = "timezone",
        /// Its value. Secrets are hidden.
        pub value: Value,
        /// Where the value is set.
        pub from: String = "default",
        /// Why the value does not fit the schema of the param.
        pub problem: Option<String> = "must be a string",
    }

    /// A secure param of a machine.
    pub struct Secret {
        /// The param.
        pub name: String = "disk_passphrase",
        /// Its value.
        pub value: Value,
        /// Where it is set.
        #[schemars(with = "Value")]
        pub from: String,
    }

    /// What a machine would boot now, and why.
    pub struct BootPlan {
        /// The answer in one sentence.
        pub summary: String = "m1 boots from its disk",
        /// Its MAC.
        pub mac: String = MAC,
        /// Its name, if it is registered.
        pub machine: Option<String> = "m1",
        /// What it would do.
        pub target: BootTarget,
        /// The rule that decides this.
        pub rule: String = "the bootenv of the machine",
        /// Why it would wait.
        pub reason?: Option<String> = "the machine is not registered",
        /// The kind of that reason.
        pub reason_code?: Option<WaitReason>,
        /// Why it was told to wait when it last asked, unless it has changed or come further since.
        pub last_wait?: Option<String> = "10.77.0.7 is not an address of this machine",
        /// Whether DHCP sends it to another boot server or gives it no boot file, and who holds its port's reservation.
        pub dhcp_notes?: Vec<DhcpNote>,
        /// Its latest install.
        pub install?: Option<Install>,
        /// Its lock.
        pub locked?: Option<Lock>,
        /// For each platform, the `loader` and the object `by` which it is set.
        pub loaders: BTreeMap<String, OpenFields>,
        /// What DHCPv6 would give it in each IPv6 subnet. The subnet in which it was last comes first.
        pub dhcp6?: Vec<Dhcp6Answer>,
        /// How it continues to its own disk.
        pub local_boot: String = "auto",
        /// Its processor architecture.
        pub architecture: Architecture,
        /// How this is known.
        pub architecture_reason: String = "its firmware said so",
        /// Whether its param `secure-boot` is true.
        pub secure_boot: bool,
        /// What it loads first if it boots by UEFI and PXE.
        pub uefi_loader: String = "signed/debian-12/shimx64.efi",
        /// Why it loads this.
        pub uefi_loader_reason: String = "the default",
        /// The iPXE ISO that its BMC can mount. Absent until the artifact `virtual-media.iso` is uploaded.
        pub virtual_media_url?: Option<String> = "http://192.0.2.11:8091/iso/6ba7b810-9dad-11d1-80b4-00c04fd430c8.iso",
        /// Why it cannot boot that ISO.
        pub virtual_media_problem?: Option<String> = "cannot boot from virtual media: the ISO is not signed",
        /// The installer image that it boots.
        pub medium?: Option<String> = "debian-12",
        /// The bootenv.
        pub bootenv?: Option<String> = "debian",
        /// The kernel.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub kernel: Option<Option<BootFile>>,
        /// The initrds.
        pub initrds?: Option<Vec<BootFile>>,
        /// The rendered files, each with `path` and `template`.
        pub files?: Option<Vec<OpenFields>>,
        /// Why a file cannot be rendered.
        pub files_problem?: Option<String> = "param `timezone` is not set",
        /// The rendered arguments of the kernel.
        pub kernel_args?: Option<String> = "console=ttyS0",
        /// Why the arguments are not shown.
        pub kernel_args_withheld?: Option<String> = "this needs the permission `render`",
        /// Why they cannot be rendered.
        pub kernel_args_problem?: Option<String> = "param `console` is not set",
        /// The loaders that cannot pass them on, with the reasons.
        pub kernel_args_held_by?: Option<OpenFields>,
    }

    /// An artifact, or a file of an installer image, that a machine loads.
    pub struct BootFile {
        /// Its path.
        pub path: String = "debian/vmlinuz",
        /// The SHA-256 of the artifact that has it.
        pub sha256: Option<String> = DIGEST,
        /// Its length in bytes, or null for a file of an installer image.
        pub size: Option<u64> = 6,
    }
}

//! How machines get into a site: by discovery, or from a sheet. Also what they are made of.

use std::collections::BTreeMap;

use muster_model::Hardware;
use muster_model::access::Scope;
use muster_model::access::Verb::{Admin, Read, Write};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, delete, get, post};
use crate::query::Paging;
use crate::values::{ADDRESS, ADDRESS6, Done, MAC, OpenFields, Page, Time};
use crate::writes::Told;

endpoints! {
    /// List the machines that have booted the discovery system, and that nobody has accepted.
    pub const LIST_DISCOVERED: Endpoint<Page<Discovered>, (), Paging> = get("/discovered", Permission(Read, Scope::MACHINES));
    /// Return a discovered machine, by its MAC, serial, address or suggested name.
    pub const GET_DISCOVERED: Endpoint<Discovered> = get("/discovered/{key}", Permission(Read, Scope::MACHINES));
    /// Make a discovered machine a known one.
    pub const ACCEPT_DISCOVERED: Endpoint<Accepted, Acceptance> =
        post("/discovered/{key}/accept", Permission(Write, Scope::MACHINES)).dry(Dry::Report);
    /// Let a discovered machine boot its disk from now on.
    pub const IGNORE_DISCOVERED: Endpoint<Done, crate::cluster::Nothing> =
        post("/discovered/{key}/ignore", Permission(Write, Scope::MACHINES)).dry(Dry::Report);
    /// Take a machine off the list. It comes back when it next reports.
    pub const FORGET_DISCOVERED: Endpoint<Done> = delete("/discovered/{key}", Permission(Write, Scope::MACHINES)).dry(Dry::Report);
    /// Count the MACs and serials that machines once had, and by which discovery rules recognise them.
    pub const COUNT_MARKS: Endpoint<MarkCounts> = get("/marks", Permission(Admin, Scope::Cluster));
    /// Forget up to 10,000 of the MACs and serials that machines once had. Discovery rules may then install such machines.
    pub const FORGET_MARKS: Endpoint<ForgottenMarks, MarksToForget> =
        post("/marks/forget", Permission(Admin, Scope::Cluster)).dry(Dry::OwnAnswer);
    /// What a machine is made of, and what has changed.
    pub const GET_HARDWARE: Endpoint<Inventory> = get("/machines/{key}/hardware", OfKind(Read));
    /// Create and update machines from a sheet. If a row is wrong, nothing is written.
    pub const IMPORT_MACHINES: Endpoint<Imported, Import> = post("/import/machines", Permission(Write, Scope::MACHINES)).dry(Dry::OwnAnswer).with_trial();
}

/// What a discovered machine becomes.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"name": "m7"}))]
#[serde(deny_unknown_fields)]
pub struct Acceptance {
    /// The name of a new machine. Default: the suggested one.
    pub name: Option<String>,
    /// It is this known machine, with new parts. That one gets its MACs.
    pub same_as: Option<String>,
}

/// Which former MACs and serials to forget.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"machine": "test-*"}))]
#[serde(deny_unknown_fields)]
pub struct MarksToForget {
    /// The name that their machine had. A `*` at the end stands for any text.
    pub machine: String,
    /// Only those that this user has removed.
    pub removed_by: Option<String>,
    /// Needed if the budget `marks` is full: accept that rules may install machines that were deleted while it was.
    #[serde(default)]
    pub resume_rules: bool,
}

/// A spreadsheet, and how to read it.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"file": "bmFtZSxtYWMKbTgsNTI6NTQ6MDA6MDA6MDA6NTgK"}))]
#[serde(deny_unknown_fields)]
pub struct Import {
    /// The bytes of a CSV or xlsx file, in base64.
    pub file: String,
    /// What some columns mean, by their headers, as in `{"Mgmt IP": "bmc.address"}`.
    #[serde(default)]
    pub columns: BTreeMap<String, String>,
    /// The user of BMCs for which the spreadsheet has none.
    pub bmc_user: Option<String>,
    /// The password of BMCs for which the spreadsheet has none.
    pub bmc_password: Option<String>,
    /// Accept the certificates of BMCs that have no accepted one.
    #[serde(default)]
    pub accept_certificate: bool,
}

words! {
    /// What became of a row.
    pub enum RowResult { Created = "created", Changed = "changed", Unchanged = "unchanged", Deleted = "deleted", Skipped = "skipped" }
}

answers! {
    /// A machine that nobody has accepted. All that it says of itself is untrusted.
    pub struct Discovered {
        /// The MAC that it booted from.
        pub mac: String = MAC,
        /// Its IPv4 address. Empty if it has reported by IPv6.
        pub address: String = ADDRESS,
        /// Its IPv6 address, if it has reported by IPv6.
        pub address6?: Option<String> = ADDRESS6,
        /// The name that it gets if nobody gives another.
        pub name: String = "7xk2q53",
        /// Whether it is left alone, and boots its disk.
        pub ignored: bool,
        /// Why it waits.
        pub why: String = "no rule matches it",
        /// The known machine that it may be.
        pub resembles: Option<String> = "m1",
        /// When it was first seen.
        pub found_at: Time,
        /// When it was last seen. While it waits, this moves once a day.
        pub seen_at: Time,
        /// What it is made of.
        pub hardware: Hardware,
    }

    /// The machine that a discovered one has become.
    pub struct Accepted {
        /// Its name.
        pub machine: String = "m7",
        /// Its MACs.
        pub macs: Vec<String> = [MAC],
        /// What still has a MAC that the machine has lost.
        pub warnings?: Vec<String> = ["machine `m7`: its param `network` still has a MAC that it has lost"],
    }

    /// How many former MACs and serials the site remembers.
    pub struct MarkCounts {
        /// All of them.
        pub total: u64 = 12,
        /// The 20 machines with the most.
        pub machines: Vec<MarkCount>,
        /// The 20 users who have removed the most. `machine:*` stands for the hardware reports of all machines.
        pub users: Vec<MarkCount>,
    }

    /// The former MACs and serials of one machine or user.
    pub struct MarkCount {
        /// The name of the machine or user.
        pub name: String = "m1",
        /// How many there are.
        pub marks: u64 = 12,
    }

    /// What a request has forgotten.
    pub struct ForgottenMarks {
        /// How many MACs and serials.
        pub forgotten: u64 = 12,
        /// How many more are selected. Repeat the request until none is left.
        pub remaining: u64 = 0,
        /// The discovered machines that have one of the selected ones, by their MACs. A rule may install them afterwards.
        pub discovered: Vec<String> = [MAC],
    }

    /// What a machine was made of when it last booted the discovery system.
    pub struct Inventory {
        /// What it said.
        #[serde(flatten)]
        pub hardware: Hardware,
        /// When it said so.
        pub seen_at: Time,
        /// For each of its disks, in their order: what is known of the data on it, for people.
        pub disk_notes?: Vec<String> = ["no data found 3 days ago"],
        /// When the last change was noticed.
        pub changed_at: Option<Time>,
        /// The last changes, the oldest first.
        pub changes: Vec<HardwareChange>,
    }

    /// A part that a machine has got or lost.
    pub struct HardwareChange {
        /// When it was noticed.
        pub at: Time,
        /// `added` or `removed`.
        pub change: String = "removed",
        /// What it is, for example `disk`, `card` or `firmware`.
        pub part: String = "disk",
        /// Its serial or MAC.
        pub id: String = "S4EVNX0N",
        /// Its model, size or place.
        pub about: String = "960 GB SAMSUNG MZQL2960HCJR",
    }

    /// How a spreadsheet was read, and what came of it.
    pub struct Imported {
        /// Its columns.
        pub columns: Vec<ImportedColumn>,
        /// The objects that its rows stand for.
        pub items: Vec<ImportedRow>,
        /// Warnings and the trial.
        #[serde(flatten)]
        pub told: Told,
    }

    /// How a column was read.
    pub struct ImportedColumn {
        /// Its header.
        pub header: String = "iDRAC IP",
        /// The field that it gives, or `ignore`.
        pub meaning: String = "bmc.address",
    }

    /// An object that a row stands for.
    pub struct ImportedRow {
        /// The row, as a spreadsheet counts.
        pub row: usize = 2,
        /// `machine`, `expected`, `reservation` or `subnet`.
        pub kind: String = "machine",
        /// The key of the object.
        pub key: String = "m8",
        /// What became of it.
        pub result: RowResult,
        /// The fields that change.
        pub fields: Vec<String> = ["labels.rack"],
        /// If it changes: these fields before the import, without secrets.
        pub before?: Option<OpenFields>,
        /// If it changes: these fields after the import, without secrets.
        pub after?: Option<OpenFields>,
        /// What the row gives it, or why it was skipped.
        pub detail: String = MAC,
    }
}

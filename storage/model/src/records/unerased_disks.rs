//! Why a release leaves data on a machine. `api/site` has the words for it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{GrantLapse, Machine, MachinePool};

/// Why a release does not make a machine free, or would not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnerasedDisks {
    /// The name of the machine.
    pub machine: String,
    /// The name of its pool.
    pub pool: String,
    /// The release workflow of that pool.
    pub workflow: String,
    /// The job of the release, if that has run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<u64>,
    /// Which data stays.
    pub cause: UnerasedCause,
}

/// Which data a release leaves on a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnerasedCause {
    /// That from before its offer, or of an OS that has run while it was free. A person has to start the release.
    NotReleased,
    /// All, because the grant of a step has lapsed.
    Lapsed(GrantLapse),
    /// All, because the workflow erases nothing.
    NoErase,
    /// All, because the method of the erase leaves it readable.
    OnlyCleared,
    /// That on RAID volumes which are newer than the inventory.
    NewVolumes,
    /// That behind this storage controller, which has no driver.
    NoDriver(String),
    /// That on the disks which its layout keeps, because their serials are not known.
    UnknownKept,
    /// That on the disks with these serials.
    Unlisted(BTreeSet<String>),
}

impl UnerasedDisks {
    pub(crate) fn new(pool: &MachinePool, machine: &Machine, cause: UnerasedCause) -> Box<Self> {
        Box::new(Self {
            machine: machine.name.clone(),
            pool: pool.name.clone(),
            workflow: pool.workflow().to_owned(),
            job: None,
            cause,
        })
    }
}

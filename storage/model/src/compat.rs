//! What a cluster does differently until it has the newest schema. Each release empties this list.
//!
//! All nodes must decide alike, so a changed rule begins with a schema. New stored names need no entry here, because
//! [`needs`](crate::schema::needs) finds their schema.

pub mod stored_texts;

use crate::{NameOrder, State};

macro_rules! features {
    ($($(#[$about:meta])* $name:ident = $schema:literal,)*) => {
        /// A rule or an ability that came with a schema.
        #[derive(Clone, Copy, Debug)]
        pub enum Feature {
            $($(#[$about])* $name,)*
        }

        impl Feature {
            /// The first schema that has this feature.
            pub const fn schema(self) -> u16 {
                match self {
                    $(Self::$name => $schema,)*
                }
            }
        }
    };
}

features! {
    /// Jobs from before schema 7 read their selectors like all others.
    CommonJobSelectors = 10,
    /// The permission to use a step of a built-in workflow covers no other step.
    NamedSteps = 10,
    /// A job is refused if one of its conditions asks for an output that no script names.
    NamedOutputs = 10,
    /// An installer that builds on the pack `common` needs a minimum version of it.
    MinimumCommon = 10,
    /// BMC passwords are derived and counted, and a restored cluster searches for them.
    DerivedBmcPasswords = 10,
    /// Installs and erases have grants, machines in use are always protected, an offer of a used machine is a release, a
    /// release erases all built-in disks, and a transfer takes the former user's keys and secrets away. The rules about
    /// disks that this replaces are in `state/schema_9`.
    DiskGrants = 10,
    /// An install, a job and a pool keep their bootenv in their own records, and no write aborts an install or a job.
    TemporaryBootenvs = 10,
    /// Files of the journal from before a jump of the time count their age from that jump.
    AgeSinceJump = 10,
    /// The refusal of a job, which a failed release or handover stores, asks for a param without naming a flag.
    ParamAdviceWithoutFlag = 10,
    /// Jobs, claims and releases boot a machine by virtual media if its last installer was booted so.
    BootAsInstalled = 10,
    /// Numbers in names sort by their value: in claims, in new jobs, and in lists, whose pages may come from any node.
    NumbersInNames = 10,
    /// Wake-on-LAN goes to all MACs of a machine that lacks the MAC in its `bmc.address`.
    WakeReplacedNics = 10,
    /// Machines pass images on to each other, which a setting can turn off, and timelines show their downloads.
    ImageSharing = 10,
    /// A medium with the file `disk.img.zst` is a disk image.
    ZstdDiskImages = 10,
}

impl State {
    /// Whether the schema of the cluster has a feature.
    pub fn supports(&self, feature: Feature) -> bool {
        self.schema() >= feature.schema()
    }

    /// The order of names on which all nodes agree.
    pub fn name_order(&self) -> NameOrder {
        match self.supports(Feature::NumbersInNames) {
            true => NameOrder::Numbers,
            false => NameOrder::Bytes,
        }
    }
}

/// The keyword in the JSON Schema of a field that a PUT keeps if it leaves the field out.
pub const KEPT_BY_PUT: &str = "x-kept-by-put";

/// Marks a field that older programs cannot know. Each new field of a released kind needs this.
pub(crate) fn kept_by_put(field: &mut schemars::Schema) {
    if let Some(serde_json::Value::String(description)) = field.get_mut("description") {
        description.push_str(" A PUT that leaves this out keeps it.");
    }
    field.insert(KEPT_BY_PUT.to_owned(), true.into());
}

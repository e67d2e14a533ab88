//! The changes that an entry made. Events and metrics come from them.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::command::Actor;
use crate::{
    Alert, BootReport, BootStep, Install, JobStatus, Lease, LeaseState, Lifecycle, Lock, Mac,
    Member, Object, Pooled, Power, Revision, RunChange, Timestamp,
};

/// One change in the state, with the revision that made it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Change")]
pub struct StateChange {
    /// The revision of the proposal. One proposal can make several changes.
    pub revision: Revision,
    /// The time of the log entry.
    pub at: Timestamp,
    /// Who made the change.
    pub actor: Actor,
    /// Whether the subject was created, updated or deleted.
    pub action: ChangeAction,
    /// The subject after the change, or before it if it was deleted. It has no secrets.
    pub subject: Subject,
}

/// What happened to the subject of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Action")]
pub enum ChangeAction {
    /// It was created.
    Created,
    /// It was updated.
    Updated,
    /// It was deleted.
    Deleted,
}

impl ChangeAction {
    /// The word for this action on a lease, which is given as it is now.
    pub fn of_lease(self, lease: &Lease) -> &'static str {
        match (self, lease.state, lease.free) {
            (Self::Deleted, ..) => "forgotten",
            (Self::Created, LeaseState::Bound, _) => "bound",
            (_, LeaseState::Bound, _) => "extended",
            (_, LeaseState::Released, false) => "released",
            (_, LeaseState::Released, true) => "freed",
            (_, LeaseState::Declined, _) => "declined",
            (_, LeaseState::Expired, _) => "expired",
        }
    }
}

/// What changed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// An object, such as a machine or a subnet.
    Object(Object),
    /// A lease.
    Lease(Lease),
    /// A node.
    Member(Member),
    /// A machine's callback.
    Report(BootReport),
    /// The install of a machine.
    Install(Install),
    /// The lock of a machine.
    Lock(Lock),
    /// An alert: something that people should look into.
    Alert(Alert),
    /// The schema of the cluster.
    Schema(u16),
    /// A step of the boot of a machine.
    Step(BootStep),
    /// The power of a machine.
    Power(Box<Power>),
    /// The discovered machine with this MAC.
    Discovered(Mac),
    /// The hardware of the machine with this UUID.
    Hardware(Uuid),
    /// A job.
    Job(JobStatus),
    /// One machine in a job.
    Run(RunChange),
    /// A machine in a pool.
    Pooled(Box<Pooled>),
    /// The maintenance or the retirement of a machine.
    Lifecycle(Box<Lifecycle>),
}

impl Subject {
    /// The words of [`Subject::kind`] for subjects that are not objects.
    pub const OTHER_KINDS: [&str; 15] = [
        "lease",
        "node",
        "report",
        "install",
        "lock",
        "alert",
        "schema",
        "step",
        "power",
        "discovered",
        "hardware",
        "job",
        "run",
        "claim",
        "lifecycle",
    ];

    /// The word for its kind, as in the API.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Object(object) => object.kind().singular(),
            Self::Lease(_) => "lease",
            Self::Member(_) => "node",
            Self::Report(_) => "report",
            Self::Install(_) => "install",
            Self::Lock(_) => "lock",
            Self::Alert(_) => "alert",
            Self::Schema(_) => "schema",
            Self::Step(_) => "step",
            Self::Power(_) => "power",
            Self::Discovered(_) => "discovered",
            Self::Hardware(_) => "hardware",
            Self::Job(_) => "job",
            Self::Run(_) => "run",
            Self::Pooled(_) => "claim",
            Self::Lifecycle(_) => "lifecycle",
        }
    }

    /// Its key. No other subject of the same kind has it.
    pub fn key(&self) -> String {
        match self {
            Self::Object(object) => object.key(),
            Self::Lease(lease) => lease.address.to_string(),
            Self::Member(member) => member.name.clone(),
            Self::Report(report) => report.machine.to_string(),
            Self::Install(install) => install.machine.to_string(),
            Self::Lock(lock) => lock.machine.to_string(),
            Self::Alert(alert) => alert.trouble.label().to_owned(),
            Self::Schema(number) => number.to_string(),
            Self::Step(step) => step.machine.to_string(),
            Self::Power(power) => power.machine.to_string(),
            Self::Discovered(mac) => mac.to_string(),
            Self::Hardware(machine) => machine.to_string(),
            Self::Job(status) => status.job.to_string(),
            Self::Run(run) => run.machine.to_string(),
            Self::Lifecycle(lifecycle) => lifecycle.machine.to_string(),
            Self::Pooled(pooled) => pooled.machine.to_string(),
        }
    }
}

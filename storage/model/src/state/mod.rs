//! The replicated state, and `State::apply`, the only function that changes it.

mod access;
mod apply;
mod audit;
mod boot;
mod budgets;
mod claims;
mod cluster;
mod deduplication;
mod dhcp;
mod discovery;
mod dns;
mod dry_run;
mod grants;
mod indexes;
mod interfaces;
mod jobs;
mod lifecycle;
mod load;
mod migrate;
mod objects;
mod power;
mod read;
mod row;
mod schema_9;
mod shared_table;
mod table;
mod uses;

pub use audit::journal::TAIL_OCTETS_MAX;
pub use boot::install_checks::InstallFindings;
pub use boot::media::{INSTALL_MEDIUM, no_medium};
pub use boot::pending_installs::PendingInstall;
pub use boot::plan::{BootClient, BootPlan, BootTarget};
pub use boot::signed::{SignedLoader, UsualLoader};
pub use boot::subnet::BootSubnet;
pub use budgets::{Budget, OBJECT_COST_MAX, too_costly};
pub use deduplication::{
    KEY_MILLIS, KEY_MILLIS_MIN, KEYS_MAX, RETRIES_MAX, RETRY_MILLIS, Remembered,
};
pub use dhcp::class::{Layer, LayerSource};
pub use dhcp::classified::Classified;
pub use dhcp::fixed::{Fixed, addresses_in};
pub use dhcp::lease_import::{Adoption, Move};
pub use dhcp::offer::{Claim, Grant, Offer, PoolUsage};
pub use dhcp::ports::TakenPort;
pub use dhcp::without_quorum::{BlockedAddress, LEASE_WITHOUT_QUORUM_SECS, RemovedNode};
pub use discovery::{DISCOVERED_MAX, DISCOVERED_PER_MINUTE, DISCOVERY, Judgement, MachineMatch};
pub use dns::host_names::{first_label, os_host_name, with_os_label};
pub use dns::published::{DnsClient, DnsKey};
pub use dns::restored::UnknownLeases;
pub use dns::zone_names::{ListedName, NameOwner, NameSource};
pub use dns::zones::parents;
pub use dry_run::DryRunState;
pub use grants::{DiskLoss, DiskPlan, DiskTaking, KnownData, LossKind};
pub use interfaces::{
    AddressConflict, AddressRival, AddressSource, MachineAddress, MachineInterface, NetworkSource,
};
pub use jobs::{AgentAction, ERASE_DISKS, JobPlan, JobSecret, Unavailable};
pub use lifecycle::MachineStatus;
pub use load::{DecodedRow, PartialState};
pub use objects::params::{GLOBAL, Kept, Owner, ParamValue, resolve, value_in};
pub use power::PAUSED;
pub use row::{Digest, RowKey, RowWrite, StateRow};
pub use table::{
    ClusterIdentity, EVENTS_MAX, EVENTS_OCTETS_MAX, Gone, KeyChange, Meta, NextAuthority, State,
};
pub use uses::{Harm, MachineUse, PendingAction, Risk, take_over};

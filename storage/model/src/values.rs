//! Types for the values in fields. Each kind of value has its own type, so that nobody mixes up a revision and a time.

pub mod address;
mod arch;
mod bmc;
mod bmc_ssh;
mod class;
mod compact_map;
mod ids;
mod loaders;
mod mac_pattern;
mod name_order;
mod next_server;
mod pool;
mod shared_name;
mod shared_params;

pub use arch::{Arch, UnknownArch};
pub use bmc::{Bmc, BmcAddress, BmcHost, BmcProtocol};
pub use bmc_ssh::BmcSsh;
pub use class::{Class, Condition};
pub use compact_map::CompactMap;
pub use ids::{NodeId, Octets, Revision, TextOctets, Timestamp};
pub use loaders::{BadLoader, BadLoaders, LOADER_NAME_MAX, Loader, Loaders, LocalBoot, Platform};
pub use mac_pattern::{BadMacPattern, MacPattern};
pub use muster_agent_protocol::{BadMac, BadSha256, Mac, Sha256, parse_uuid};
pub use name_order::{NameKey, NameOrder};
pub use next_server::NextServer;
pub use pool::{BadPool, Pool};
pub use shared_name::SharedName;
pub use shared_params::SharedParams;

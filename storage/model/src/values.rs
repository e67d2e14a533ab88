//! Types for the values in fields. Each kind of value has its own type, so that nobody mixes up a revision and a time.

pub mod address;
mod arch;
mod bmc;
mod bmc_ssh;
mod class;
mod compact_map;
mod eui64;
mod ids;
mod loaders;
mod mac_pattern;
mod next_server;
mod pool;
mod shared_name;
mod shared_params;

pub use arch::{Arch, UnknownArch};
pub use bmc::{Bmc, BmcAddress, BmcHost, BmcProtocol};
pub use bmc_ssh::BmcSsh;
pub use class::{Class, Condition};
pub use compact_map::CompactMap;
pub use ids::{
    BadMac, BadSha256, Mac, NodeId, Octets, Revision, Sha256, TextOctets, Timestamp, parse_uuid,
};
pub use loaders::{BadLoader, BadLoaders, LOADER_NAME_MAX, Loader, Loaders, LocalBoot, Platform};
pub use mac_pattern::{BadMacPattern, MacPattern};
pub use next_server::NextServer;
pub use pool::{BadPool, Pool};
pub use shared_name::SharedName;
pub use shared_params::SharedParams;

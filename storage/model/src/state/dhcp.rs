//! DHCP: which address a client may have, and its lease.

pub(super) mod address_pool;
pub(super) mod bind;
pub(super) mod class;
pub(super) mod classified;
pub(super) mod client_index;
mod external_leases;
pub(super) mod fixed;
pub(super) mod ipv6;
pub(super) mod lease_import;
pub(super) mod offer;
pub(super) mod ports;
mod same_client;
pub(super) mod virtual_ips;
pub(super) mod without_quorum;

//! DNS: the names that hosts have in zones.

pub(super) mod host_names;
mod ipv6;
mod machine_names;
pub(super) mod moves;
pub(super) mod published;
pub(super) mod restored;
pub(super) mod zone_names;
pub(super) mod zones;

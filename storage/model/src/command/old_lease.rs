//! A lease as another DHCP server has given it.

use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Mac, Octets};

/// A lease of another DHCP server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct OldLease {
    /// The address.
    #[schemars(extend("examples" = ["10.77.0.150"]))]
    pub address: Ipv4Addr,
    /// The MAC of the client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["52:54:00:00:00:96"]))]
    pub mac: Option<Mac>,
    /// Its client identifier (DHCP option 61), in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["01525400000096"]))]
    pub client_id: Option<Octets>,
    /// The host name that it sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["printer"]))]
    pub hostname: Option<String>,
    /// When the server last gave or renewed the lease, in seconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [1_797_909_240]))]
    pub renewed_secs: Option<u32>,
    /// When the lease expires, in seconds since 1970. 4294967295 stands for never.
    #[schemars(extend("examples" = [u32::MAX]))]
    pub until_secs: u32,
}

impl OldLease {
    /// The most leases in one command, so that no entry takes long to apply.
    pub const AT_ONCE_MAX: usize = 1000;

    /// The end of a lease that has none.
    pub const NEVER: u32 = u32::MAX;

    /// Greater for the lease that was given later. Where a server does not say when that was, the end decides.
    pub fn recency(&self) -> (Option<u32>, u32) {
        (self.renewed_secs, self.until_secs)
    }
}

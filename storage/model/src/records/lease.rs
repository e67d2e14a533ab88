//! Leases: which client has which address, and until when.

use std::fmt;
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Mac, NodeId, Octets, SharedName, Timestamp};

/// How a DHCP client is identified (RFC 2131 §4.2). The setting `match` of the subnet decides which of the two it is.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientKey {
    /// By its hardware address.
    Mac(Mac),
    /// By its client identifier, option 61.
    Id(Octets),
}

impl fmt::Display for ClientKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mac(mac) => mac.fmt(f),
            Self::Id(id) => write!(f, "id:{id}"),
        }
    }
}

/// An address, and the client that has it or had it last.
///
/// A node keeps a million of these. So large fields that many leases lack are boxed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lease {
    /// The address. This is the key.
    pub address: Ipv4Addr,
    /// Name of the subnet.
    pub subnet: SharedName,
    /// The client.
    pub client: ClientKey,
    /// The hardware address that the client last used.
    pub mac: Option<Mac>,
    /// The client identifier that the client last sent.
    pub client_id: Option<Box<Octets>>,
    /// The host name of the client, option 12 or 81.
    pub hostname: Option<Box<str>>,
    /// The machine that has this MAC, if there is one.
    pub machine: Option<Uuid>,
    /// Whether the client still has the address, and if not, why.
    pub state: LeaseState,
    /// When the client got the address.
    pub bound_at: Timestamp,
    /// The end of the lease that the client was told when the lease was last written.
    pub promised_until: Timestamp,
    /// The committed end of the lease. It is later than `promised_until`, so that early renewals need no write.
    pub expires_at: Timestamp,
    /// The latest committed end that this client ever had, or the end of a quarantine. No other client gets the address
    /// before this time plus the margin, unless a `Reclaim` frees it earlier (invariant 7 in ARCHITECTURE.md).
    pub held_until: Timestamp,
    /// Whether another client can get the address now.
    pub free: bool,
    /// The node that granted the lease.
    pub node: NodeId,
    /// The rule by which the client got this address.
    pub rule: LeaseRule,
    /// Whether the client has ever booted from the network with PXE, HTTP boot or iPXE. Then its MAC identifies it.
    pub boots: bool,
    /// Option 82 as it was last received. Renewals by unicast do not have it.
    pub relay: Option<Box<Octets>>,
    /// Option 97 as it was last received. Only firmware sends it, operating systems do not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uuid: Option<Box<Uuid>>,
    /// The transaction id of the request that it was last written for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub xid: Option<u32>,
    /// Since when the client has had its host name, if that is not `bound_at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub named_at: Option<Box<Timestamp>>,
    /// When the client last came back to this address from another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub came_back_at: Option<Box<Timestamp>>,
    /// Whether the client is a member of a bond, and no other member can still have the address.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sole_member: bool,
}

// With its record, a lease then fits one of the allocator's blocks of 224 bytes. The next size is 256.
const _: () = assert!(size_of::<Lease>() <= 184);

impl Lease {
    /// Since when the client has had its host name.
    pub fn named_since(&self) -> Timestamp {
        *self.named_at.as_deref().unwrap_or(&self.bound_at)
    }

    /// When the client last came to this address.
    pub fn arrived_at(&self) -> Timestamp {
        *self.came_back_at.as_deref().unwrap_or(&self.bound_at)
    }

    /// Whether it was released before its end, and its address is not free before every member has applied this.
    pub fn is_returned(&self) -> bool {
        self.state == LeaseState::Released && !self.free
    }
}

/// The rule by which a client got its address (RFC 2131 §4.3.1, reservations first). A renewal changes only
/// `Imported`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaseRule {
    /// The address was reserved for the client.
    Reservation,
    /// The client had the address before.
    Previous,
    /// The address was free in the pools of the subnet.
    Pool,
    /// The address was free in the pools of the class with this name.
    ClassPool(SharedName),
    /// Another DHCP server gave it, and the client has not asked this cluster yet.
    Imported,
}

impl fmt::Display for LeaseRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Reservation => f.write_str("reservation"),
            Self::Previous => f.write_str("previous address"),
            Self::Pool => f.write_str("pool"),
            Self::ClassPool(class) => write!(f, "pool of class {class}"),
            Self::Imported => f.write_str("imported"),
        }
    }
}

/// Whether a client still has its lease, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaseState {
    /// The client has the lease.
    Bound,
    /// The client released the address.
    Released,
    /// The client found that another host uses the address. Nobody gets it for a while.
    Declined,
    /// The lease has expired.
    Expired,
}

impl fmt::Display for LeaseState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Bound => "bound",
            Self::Released => "released",
            Self::Declined => "declined",
            Self::Expired => "expired",
        })
    }
}

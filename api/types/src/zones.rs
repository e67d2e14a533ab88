//! The names that nodes serve in a zone.

use muster_model::access::Verb::Read;

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Endpoint, get};
use crate::values::{ADDRESS, Page};

endpoints! {
    /// The names in a zone with their sources, and the hosts that have none. You also need `read` on all machines,
    /// reservations and leases.
    pub const LIST_ZONE_NAMES: Endpoint<Page<ZoneName>, (), NamesQuery> = get("/zones/{key}/names", OfKind(Read));
}

queries! {
    /// Which names.
    pub struct NamesQuery {
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }
}

words! {
    /// Where a name comes from.
    pub enum NameSource from muster_model::state::NameSource {
        Record = "record", Node = "node", Machine = "machine", Reservation = "reservation", Client = "client",
    }
}

answers! {
    /// A name in a zone, or a host without one. A host with A and AAAA records has an item for each.
    pub struct ZoneName {
        /// The whole name. Null if none is served.
        pub name: Option<String> = "m1.lab.example.org",
        /// The type of its records.
        #[serde(rename = "type")]
        pub record_type: String = "A",
        /// Their values.
        pub values: Vec<String> = [ADDRESS],
        /// Where it comes from.
        pub source: NameSource,
        /// The position of the record, the name of the node or machine, or the address of the reservation or client.
        pub key: String = "m1",
        /// Why no name is served, or which other host has the same.
        pub note: Option<String> = "it has sent no host name",
    }
}

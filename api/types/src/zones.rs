//! The names that nodes serve in a zone, and their handover on the site's own DNS server.

use std::time::Duration;

use muster_model::access::Verb::Read;

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Endpoint, get};
use crate::values::{ADDRESS, Page};

endpoints! {
    /// The names in a zone with their sources, and the hosts that have none. You also need `read` on all machines,
    /// reservations and leases.
    pub const LIST_ZONE_NAMES: Endpoint<Page<ZoneName>, (), NamesQuery> = get("/zones/{key}/names", OfKind(Read));
    /// Search the fixed records of all zones that you may read.
    pub const SEARCH_ZONE_RECORDS: Endpoint<FoundRecords, (), RecordsQuery> = get("/search/zones/records", OfKind(Read));
    /// Compare a zone with its DNS server: which names Muster would adopt from dhcpd or Kea or hand back, and which
    /// rights its key lacks. This changes nothing, and is only for an administrator.
    pub const GET_NAME_HANDOVER: Endpoint<NameHandover> = get("/zones/{key}/handover", OfKind(Read)).refuses(&[409]);
}

queries! {
    /// Which names.
    pub struct NamesQuery {
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }

    /// Which records.
    pub struct RecordsQuery {
        /// Each of these words must be in the whole name or in the value of a record, in any letter case. An IP address
        /// means only that address.
        pub words: Option<String> = "ntp",
        /// Return at most this many items.
        pub limit: Option<usize>,
    }
}

words! {
    /// Where a name comes from.
    pub enum NameSource from muster_model::state::NameSource {
        Record = "record", Node = "node", Machine = "machine", Reservation = "reservation", Client = "client",
    }
}

words! {
    /// What a name on the DNS server is to Muster. `adoptable` and `unknown` ones were made by another DHCP server. One in
    /// `conflict` has other records than Muster would make. `returnable` and `published` ones are Muster's, and the former
    /// are those of DHCP clients.
    pub enum HandoverState {
        Adoptable = "adoptable", Unknown = "unknown", Conflict = "conflict", Returnable = "returnable", Published = "published",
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

    /// The first fixed records that a search has found.
    pub struct FoundRecords {
        /// In the order of the zones, and of the records in each.
        pub items: Vec<FoundRecord>,
        /// Whether more records match than `limit` allows.
        pub has_more: bool,
    }

    /// A fixed record.
    pub struct FoundRecord {
        /// The zone that has it.
        pub zone: String = "lab.example.org",
        /// Its whole name.
        pub name: String = "ntp.lab.example.org",
        /// Its type.
        #[serde(rename = "type")]
        pub record_type: String = "A",
        /// Its value.
        pub value: String = ADDRESS,
    }

    /// A zone, compared with its DNS server.
    pub struct NameHandover {
        /// The server that has answered.
        pub server: String = "192.0.2.53:53",
        /// What the key may not do. Without a transfer, the names of that zone are neither listed nor counted.
        #[serde(rename = "missing_rights")]
        pub missing_permissions: Vec<MissingPermission>,
        /// How many names and PTR records can be adopted.
        pub adoptable: usize = 2,
        /// How many names and PTR records can be handed back.
        pub returnable: usize = 0,
        /// The names, and the addresses whose PTR records are in conflict.
        pub items: Vec<HandoverName>,
        /// How many more there are than fit into `items`.
        pub unlisted: usize = 0,
    }

    /// Something that the key of a zone may not do on the DNS server.
    #[serde(rename = "MissingRight")]
    pub struct MissingPermission {
        /// The zone of the server.
        pub zone: String = "example.org",
        /// Whether that is a reverse zone. Names can then move, but without their PTR records.
        pub is_reverse: bool = false,
        /// `transfer`, or the type of the records that it may not change.
        #[serde(rename = "right")]
        pub permission: String = "TXT",
    }

    /// A name or an address on the DNS server.
    pub struct HandoverName {
        /// The whole name, or the address.
        pub name: String = "m1.lab.example.org",
        /// What it is to Muster.
        pub state: HandoverState,
        /// The values of its records there.
        pub on_server: Vec<String> = [ADDRESS],
        /// The values that Muster would publish.
        pub in_muster: Vec<String> = [ADDRESS],
    }
}

impl NameHandover {
    /// The most items of one answer.
    pub const ITEMS_MAX: usize = 50_000;

    /// How long a node may take for the answer.
    pub const WAIT: Duration = Duration::from_secs(120);
}

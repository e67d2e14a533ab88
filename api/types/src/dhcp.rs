//! What this cluster would answer: by DHCPv4, compared with another server, and by DHCPv6.

use std::net::Ipv4Addr;

use muster_model::Octets;
use muster_model::access::Scope;
use muster_model::access::Verb::Read;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::Permission;
use crate::endpoint::{Endpoint, post};
use crate::values::{ADDRESS, ADDRESS6, MAC};

endpoints! {
    /// Compare what another DHCP server has answered with what this cluster would answer. Subnets that are off count as
    /// on. Nothing is sent or written.
    pub const COMPARE_DHCP: Endpoint<Comparison, Exchanges> = post("/dhcp/compare", Permission(Read, Scope::Leases));
}

/// Requests of clients, with the answers of another server.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"exchanges": []}))]
#[serde(deny_unknown_fields)]
pub struct Exchanges {
    /// One for each client.
    #[schemars(length(max = Exchanges::MAX))]
    pub exchanges: Vec<Exchange>,
}

impl Exchanges {
    /// The most of one request.
    pub const MAX: usize = 1000;
}

/// A request, and its answer.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Exchange {
    /// The DISCOVER, REQUEST or INFORM, in hexadecimal, without its UDP header.
    #[schemars(extend("examples" = ["010106"]))]
    pub request: Octets,
    /// The OFFER or ACK, if there was one.
    #[serde(default)]
    #[schemars(extend("examples" = ["020106"]))]
    pub reply: Option<Octets>,
    /// An address in the client's network. It counts if no relay and no reply names one.
    #[serde(default)]
    #[schemars(extend("examples" = ["10.77.0.1"]))]
    pub link: Option<Ipv4Addr>,
}

answers! {
    /// What this cluster would answer differently.
    pub struct Comparison {
        /// One item for each exchange, in their order.
        pub items: Vec<ComparedClient>,
    }

    /// What differs for one client.
    pub struct ComparedClient {
        /// Its MAC or its identifier, if the request can be read.
        pub client: Option<String> = MAC,
        /// Its vendor class (option 60).
        pub vendor_class: Option<String> = "PXEClient",
        /// The differences that matter.
        pub differences: Vec<Difference>,
    }

    /// One thing that a client would get differently.
    pub struct Difference {
        /// What differs, or why.
        pub cause: String = "option 6 (domain-name-servers)",
        /// What the other server gave.
        pub old: Option<String> = "10.77.0.2",
        /// What this cluster would give.
        pub new: Option<String> = "10.77.0.3",
    }

    /// What DHCPv6 would give a NIC in one IPv6 subnet.
    pub struct Dhcp6Answer {
        /// Name of the subnet.
        pub subnet6: String = "lab",
        /// The address, which follows from the prefix and the MAC. Null if the NIC gets none.
        pub address6: Option<String> = ADDRESS6,
        /// True if the NIC was last seen in this subnet.
        pub last_seen_here?: Option<bool>,
        /// Why it gets no address.
        pub why?: Option<String> = "the mode of the subnet is `off`",
    }
}

words! {
    /// What a note of DHCP is about.
    pub enum DhcpNoteCode {
        OtherBootServer = "other_boot_server", NoBootFile = "no_boot_file", PortReservation = "port_reservation",
        ReservationLeased = "reservation_leased",
    }
}

answers! {
    /// Something that DHCP does to a client, and that may keep it from booting as expected.
    pub struct DhcpNote {
        /// What it is about.
        pub code: DhcpNoteCode,
        /// The note, with the remedy if there is one.
        pub text: String = "DHCP sends it to the boot server 10.77.0.9",
        /// The client that has asked, if the note is about a request.
        pub mac?: Option<String> = MAC,
        /// The reserved address, if the note is about one.
        pub address?: Option<String> = ADDRESS,
    }
}

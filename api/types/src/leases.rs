//! Leases: who has an address, who had it, and why.

use muster_model::access::Scope;
use muster_model::access::Verb::{Delete, Read, Write};
use muster_model::command::OldLease;
use muster_model::state::Adoption;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::dhcp::Dhcp6Answer;
use crate::dhcp::DhcpNote;
use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, delete, get, post};
use crate::objects::{ETAG, Stored};
use crate::query::Paging;
use crate::values::{ADDRESS, Done, MAC, OpenFields, Page, REVISION, Time};

endpoints! {
    /// List leases.
    pub const LIST_LEASES: Endpoint<Page<Lease>, (), Paging> = get("/leases", OfKind(Read));
    /// A lease by address.
    pub const GET_LEASE: Endpoint<Lease> =
        get("/leases/{key}", OfKind(Read)).conditional().statuses(&[200, 304]).headers(&[], ETAG);
    /// End a lease.
    pub const DELETE_LEASE: Endpoint<Done> = delete("/leases/{key}", OfKind(Delete)).dry(Dry::Report).conditional();
    /// History of an address, a MAC or a machine: its leases, what DHCP would answer now, and what it refused.
    pub const EXPLAIN_LEASE: Endpoint<LeaseStory> = get("/leases/{key}/why", OfKind(Read));
    /// Who had an address at a time.
    pub const GET_PAST_LEASE: Endpoint<PastAddress, (), When> = get("/leases/{key}/at", OfKind(Read)).refuses(&[409, 410]);
    /// Take over leases of another DHCP server. No client loses an address that Muster has given to it.
    pub const IMPORT_LEASES: Endpoint<LeaseImport, OldLeases> =
        post("/import/leases", Permission(Write, Scope::Leases)).dry(Dry::OwnAnswer);
}

/// Leases to import.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"leases": [{"address": "10.77.0.150", "mac": "52:54:00:00:00:96", "until_secs": u32::MAX}]}))]
#[serde(deny_unknown_fields)]
pub struct OldLeases {
    /// Of two leases of a client, the later one comes first.
    #[schemars(length(max = OldLease::AT_ONCE_MAX))]
    pub leases: Vec<OldLease>,
}

words! {
    /// What an import does with a lease.
    pub enum ImportResult from Adoption {
        New = "new", Changed = "changed", Extended = "extended", Known = "known", Ended = "ended", Taken = "taken",
        NoSubnet = "no_subnet", NoClient = "no_client",
    }
}

queries! {
    /// A time in the past.
    pub struct When {
        /// A time, as in RFC 3339: `2026-12-22T03:14:00Z`. Default: now.
        pub time: Option<String>,
    }
}

words! {
    /// Whether a client still has its lease, and if not, why.
    pub enum LeaseState from muster_model::LeaseState {
        Bound = "bound", Released = "released", Declined = "declined", Expired = "expired",
    }
}

answers! {
    /// What an import of leases has done, or would do.
    pub struct LeaseImport {
        /// One item for each lease, in their order.
        pub items: Vec<ImportedLease>,
    }

    /// What an import does with one lease.
    pub struct ImportedLease {
        /// The address.
        pub address: String = ADDRESS,
        /// With `taken`, `no_subnet` and `no_client`, the lease is left out although it has not expired.
        pub result: ImportResult,
        /// Why the client will get another address when it next asks.
        pub moves?: Option<String> = "no pool gives out the address",
    }

    /// An address, and the client that has it or had it last.
    pub struct Lease {
        /// What it is.
        #[schemars(extend("const" = "lease"))]
        pub kind: String,
        /// The address and its client.
        #[serde(flatten)]
        pub binding: Binding,
        /// The version of its record.
        #[serde(flatten)]
        pub stored: Stored,
        /// Why the address is not free yet. Lists do not have this.
        pub kept?: Option<KeptAddress>,
    }

    /// The fields of a lease.
    pub struct Binding {
        /// The address. This is the key.
        pub address: String = ADDRESS,
        /// Name of its subnet.
        pub subnet: String = "lab",
        /// The MAC that the client last used.
        pub mac: Option<String> = MAC,
        /// The client identifier (DHCP option 61), in hexadecimal.
        pub client_id: Option<String> = "01525400000050",
        /// The host name that the client sent.
        pub hostname: Option<String> = "m1",
        /// The machine that has this MAC.
        pub machine: Option<String> = "m1",
        /// Whether the client still has the address.
        pub state: LeaseState,
        /// When the client got the address.
        pub bound_at: Time,
        /// The end that the client was told when the lease was last written.
        pub promised_until: Time,
        /// The committed end. It is later, so that early renewals need no write.
        pub expires_at: Time,
        /// Until when the address is held for this client, or is in quarantine.
        pub held_until: Time,
        /// Whether another client can get the address now.
        pub free: bool,
        /// The node that granted the lease.
        pub node: String = "n1",
        /// The rule by which the client got this address.
        pub rule: String = "reservation",
    }

    /// An address that belongs to nobody, but is not free.
    pub struct KeptAddress {
        /// When it is free at the latest.
        pub until: Time,
        /// The reasons.
        pub why: Vec<String> = ["another device was found to use the address"],
    }

    /// Why a client has its address, or has none.
    pub struct LeaseStory {
        /// Its present and past leases.
        pub leases: Vec<Lease>,
        /// In proxy mode: the address that the NIC of a machine last took from the other DHCP server.
        pub external_address?: Option<String> = "10.77.0.142",
        /// The machine that has the address as a static one, so that no new client gets it.
        pub static_of?: Option<String> = "m1",
        /// The fields of its reservations.
        pub reservations: Vec<OpenFields>,
        /// The latest changes of its leases.
        pub history: Vec<LeaseChange>,
        /// How far back the history goes.
        pub history_since: Option<Time>,
        /// What DHCPv6 would give the NIC in each IPv6 subnet. The subnet in which it was last comes first.
        pub dhcp6?: Vec<Dhcp6Answer>,
        /// What the DHCP servers say.
        #[serde(flatten)]
        pub dhcp: DhcpStory,
    }

    /// What the DHCP servers say about a client.
    pub struct DhcpStory {
        /// What DHCP would answer now.
        pub now: Vec<OpenFields>,
        /// The requests that nodes have refused or ignored. If the cause was in the site, `subnets` names those of the
        /// client's network, and `resolved` is true once the client would be served.
        pub refusals: Vec<OpenFields>,
        /// The nodes that did not answer.
        pub unheard: Vec<String> = ["n1"],
        /// Why the client got no boot file, and who holds the reservation of its switch port.
        pub notes?: Vec<DhcpNote>,
    }

    /// A lease as it was after a change.
    pub struct LeaseChange {
        /// The lease.
        #[serde(flatten)]
        pub binding: Binding,
        /// What happened.
        pub what: String = "extended",
        /// When it happened.
        pub at: Time,
        /// Who did it.
        pub actor: String = "admin",
        /// The revision of the change.
        pub revision: u64 = REVISION,
    }

    /// Who had an address at a time.
    pub struct PastAddress {
        /// The address.
        pub address: String = ADDRESS,
        /// The time.
        pub at: Time,
        /// How far the history of leases goes back.
        pub recorded_since: Time,
        /// Whether your permissions may hide the lease.
        pub partial: bool,
        /// The lease, if there was one.
        pub lease: Option<PastLease>,
    }

    /// The time in which one client had an address.
    pub struct PastLease {
        /// The address.
        pub address: String = ADDRESS,
        /// Name of its subnet.
        pub subnet: String = "lab",
        /// The MAC of the client.
        pub mac: Option<String> = MAC,
        /// The MAC or the client identifier by which the subnet knew it.
        pub client: String = MAC,
        /// The host name that it sent.
        pub hostname: Option<String> = "m1",
        /// The name that its machine had.
        pub machine: Option<String> = "m1",
        /// How it ended, or `bound`.
        pub state: LeaseState = "released",
        /// When it began.
        pub since: Time,
        /// When it ended. While it is `bound`: its committed end, which is up to an hour after its expiry.
        pub until: Option<Time>,
        /// While it is `bound`: the expiry that the client was told, unless that is before the time asked for.
        pub promised_until?: Option<Time>,
    }
}

//! The fields that nobody writes: those of leases and nodes, and those that the cluster adds to objects. The document,
//! searches and `muster explain` all take them from here.

use muster_storage::model::ObjectKind;
use muster_types::fields::DERIVED;
use muster_types::resource::Resource;

use super::types::Type::{self, Flag, List, Number, Of, Optional, OrNull, Text, Time, Word};
use super::types::{Member, Record};

pub const ADDRESS: Type = Text("10.77.0.50");
pub const MAC: Type = Text("52:54:00:00:00:50");
pub const MACHINE: Type = Text("m1");
pub const NODE: Type = Text("n1");
pub const REVISION: Type = Number(4352);
pub const PHASE: Type = Word(&["armed", "open", "installed", "failed", "cancelled"]);
pub const CHECK_WARNINGS: Type = Optional(&List(&Text(
    "machine `m1`: the installer needs 4 GiB of memory",
)));
const UUID: Type = Text("6f1c2a9e-3b7d-4c58-9a10-2d4e8b7f5c31");

/// The fields that each answer has about an item, besides `kind` and those that people write.
pub fn shown(resource: Resource) -> impl Iterator<Item = &'static Member> {
    let groups: &[&[Member]] = match resource {
        Resource::MACHINES => &[OF_OBJECTS, OF_MACHINES],
        Resource::Objects(ObjectKind::Artifact) => &[OF_OBJECTS, OF_ARTIFACTS],
        Resource::Objects(ObjectKind::Param | ObjectKind::Template | ObjectKind::Bootenv) => {
            &[OF_OBJECTS, IN_CONTENT]
        }
        Resource::Objects(ObjectKind::Medium) => &[OF_OBJECTS, OF_MEDIA],
        Resource::Objects(ObjectKind::User) => &[OF_OBJECTS, OF_USERS],
        Resource::Objects(ObjectKind::Certificate) => &[OF_OBJECTS, OF_CERTIFICATES],
        Resource::Objects(_) => &[OF_OBJECTS],
        Resource::Leases => &[OF_LEASES],
        Resource::Nodes => &[NODE_IDENTITY, OF_NODES, NODE_STATUS],
    };
    groups.iter().copied().flatten().chain(OF_RECORDS)
}

/// The fields that a search can use, besides those that people write.
pub fn searchable(resource: Resource) -> Vec<Member> {
    let [address, phase, last_seen] = DERIVED;
    let derived = [(address, ADDRESS), (phase, PHASE), (last_seen, Time)];
    let derived = derived.map(|((name, about), holds)| (name, holds, about));
    let derived = derived
        .into_iter()
        .filter(|_| resource == Resource::MACHINES);
    let kind = (
        "kind",
        Text(resource.singular()),
        "What it is. In a file, it says which kind of object to write",
    );
    shown(resource)
        .copied()
        .chain(derived)
        .chain([kind])
        .collect()
}

/// The answer to a write has only the revision if somebody has deleted the object in the meantime.
#[rustfmt::skip]
const OF_RECORDS: &[Member] = &[
    ("revision", REVISION, "The revision of its last change"),
    ("created_at", Optional(&Time), "When it was created"),
    ("updated_at", Optional(&Time), "When it last changed"),
];

#[rustfmt::skip]
const OF_OBJECTS: &[Member] = &[
    ("available", Optional(&Flag), "Whether it works now"),
    ("problems", Optional(&List(&Text("bootenv `debian` does not exist"))), "Why it does not work"),
];

#[rustfmt::skip]
const IN_CONTENT: &[Member] = &[
    ("owned_by", Optional(&Text("debian-12")), "The content that it belongs to. Such an object is read-only"),
];

#[rustfmt::skip]
const OF_MACHINES: &[Member] = &[
    ("install", Optional(&Of(&INSTALL)), "Its latest install, if one was ordered"),
    ("locked", Optional(&Of(&LOCK)), "Its lock, if it is locked"),
];

#[rustfmt::skip]
const OF_USERS: &[Member] = &[
    ("robot", Optional(&Flag), "Whether it has no password, and gets in by tokens only"),
];

#[rustfmt::skip]
const OF_CERTIFICATES: &[Member] = &[
    ("valid_for", Optional(&List(&Text("muster.example.org"))), "The names in the certificate"),
    ("valid_until", Optional(&Time), "When it expires"),
];

#[rustfmt::skip]
const OF_MEDIA: &[Member] = &[
    ("holders", Optional(&List(&NODE)), "The nodes that have all its files"),
    ("missing", Optional(&List(&NODE)), "The nodes that are known to lack some of its files"),
    ("total_bytes", Optional(&Number(52_428_800)), "The size of all its files"),
    ("uploaded_at", Optional(&OrNull(&Time)), "When the newest of its files was uploaded"),
];

#[rustfmt::skip]
const OF_ARTIFACTS: &[Member] = &[
    ("holders", Optional(&List(&NODE)), "The nodes that have the file"),
    ("missing", Optional(&List(&NODE)), "The nodes that are known to lack the file"),
];

#[rustfmt::skip]
pub const OF_LEASES: &[Member] = &[
    ("address", ADDRESS, "The address. This is the key"),
    ("subnet", Text("lab"), "Name of its subnet"),
    ("mac", OrNull(&MAC), "The MAC that the client last used"),
    ("client_id", OrNull(&Text("01525400000050")), "The client identifier (DHCP option 61), in hexadecimal"),
    ("hostname", OrNull(&MACHINE), "The host name that the client sent"),
    ("machine", OrNull(&MACHINE), "The machine that has this MAC"),
    ("state", Word(&["bound", "released", "declined", "expired"]), "Whether the client still has the address"),
    ("bound_at", Time, "When the client got the address"),
    ("promised_until", Time, "The end that the client was told when the lease was last written"),
    ("expires_at", Time, "The committed end. It is later, so that early renewals need no write"),
    ("held_until", Time, "Until when the address is held for this client, or is in quarantine"),
    ("free", Flag, "Whether another client can get the address now"),
    ("node", NODE, "The node that granted the lease"),
    ("rule", Text("reservation"), "The rule by which the client got this address"),
];

#[rustfmt::skip]
pub const NODE_IDENTITY: &[Member] = &[
    ("id", Number(1), "Its id. Ids are never reused"),
    ("name", NODE, "Its name. This is the key"),
    ("address", Text("10.77.0.11"), "The address at which other nodes and machines reach it"),
    ("version", Text("0.2.0"), "The version of Muster that it runs"),
];

#[rustfmt::skip]
const OF_NODES: &[Member] = &[
    ("peer_port", Number(8093), "The port for other nodes"),
    ("api_port", Number(8092), "The HTTPS port of the API"),
    ("boot_port", Number(8091), "The HTTP port of the boot service"),
    ("min_schema", Number(1), "The oldest schema that it supports"),
    ("max_schema", Number(3), "The newest schema that it supports"),
    ("identifiers", List(&Text("10.77.0.11")), "The addresses that it can send as its DHCP server identifier"),
    ("applied_revision", Optional(&OrNull(&REVISION)), "The last revision that it has applied"),
];

#[rustfmt::skip]
pub const NODE_STATUS: &[Member] = &[
    ("role", Optional(&Word(&["leader", "voter", "learner"])), "Its role in the cluster"),
    ("lag", Optional(&OrNull(&Number(0))), "How many log entries it is behind"),
    ("last_contact_ms", Optional(&OrNull(&Number(40))), "Milliseconds since it was last heard"),
    ("live", Optional(&Flag), "Whether it was heard recently"),
    ("fault", Optional(&OrNull(&Text("the disk is full"))), "Why it does not take part"),
    ("draining", Optional(&Flag), "Whether it is about to stop"),
    ("transfers", Optional(&OrNull(&Number(2))), "Its running TFTP transfers and open HTTP boot connections"),
];

#[rustfmt::skip]
const ABOUT_MACHINE: &[Member] = &[
    ("machine", MACHINE, "Name of the machine"),
    ("uuid", UUID, "UUID of the machine"),
];

#[rustfmt::skip]
pub const INSTALL: Record = Record {
    name: "Install",
    about: "An order to install a machine, and its progress.",
    groups: &[ABOUT_MACHINE, &[
        ("order", REVISION, "The revision of the order. It identifies this install"),
        ("bootenv", Text("debian"), "The bootenv that installs the machine"),
        ("phase", PHASE, "How far the install has come"),
        ("attempt", Number(1), "The number of the present attempt, or 0 before the first"),
        ("attempts", Number(3), "The most attempts that it can take"),
        ("started", Flag, "Whether a node has sent the kernel of the present attempt"),
        ("ordered_at", Time, "When it was ordered"),
        ("ordered_by", Text("admin"), "Who ordered it"),
        ("served_at", OrNull(&Time), "When its boot script was last served"),
        ("served_by", OrNull(&NODE), "The node that served the script"),
        ("ended_at", OrNull(&Time), "When it ended"),
        ("why", OrNull(&Text("cancelled by admin")), "Why it ended"),
        ("warnings", CHECK_WARNINGS, "In the answer to the order: what the checks of the bootenv warn about"),
    ]],
};

#[rustfmt::skip]
pub const LOCK: Record = Record {
    name: "Lock",
    about: "The lock of a machine. A locked machine cannot be changed, installed or deleted.",
    groups: &[ABOUT_MACHINE, &[
        ("reason", Text("Runs the database"), "Why it is locked"),
        ("at", Time, "When it was locked"),
        ("by", Text("admin"), "Who locked it"),
    ]],
};

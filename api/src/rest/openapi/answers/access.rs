//! The schemas of answers about tokens, rights, the audit record and history.

use super::{FIELDS, IDENTITY};
use crate::query::records::{ADDRESS, MAC, MACHINE, NODE, REVISION};
use crate::query::types::Type::{
    self, Any, Flag, List, Map, Named, Number, Of, Optional, OrNull, Text, Time, Word,
};
use crate::query::types::{Member, Record};

pub const RECORDS: &[&Record] = &[
    &TOKEN_INFO,
    &ACCOUNT,
    &DECISION,
    &SECRET,
    &OFFERS,
    &ORIGIN,
    &AUDIT_ENTRY,
    &FIELD_CHANGE,
    &AUDIT_PAGE,
    &VERIFICATION,
    &STREAM,
    &VERSION,
    &HISTORY,
    &PAST_ADDRESS,
    &PAST_LEASE,
];

pub const TOKEN_ID: Type = Text("3fa85f6457174562");
const USER: Type = Text("deploy");
const ROLES: Type = List(&Text("operator"));
const DIGEST: Type = Text("6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c");
const HEAD: Type = OrNull(&Text(
    "audit-17:6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c",
));

#[rustfmt::skip]
const SENDER: &[Member] = &[
    ("proof", Word(&["token", "password", "provider", "socket", "nothing"]), "How the request proved who sent it"),
    ("address", Optional(&ADDRESS), "The address of the client"),
    ("login", Optional(&Text("alice")), "On the socket: the login name, also behind `sudo`"),
];

#[rustfmt::skip]
const FROM_JOURNAL: &[Member] = &[
    ("next", OrNull(&Text("17")), "Send this as `after` for the next page. Null on the last page"),
    ("lost", List(&Text("no node has the entries 1 to 2000")), "The files of the journal that could not be read"),
];

#[rustfmt::skip]
const TOKEN_INFO: Record = Record {
    name: "TokenInfo",
    about: "A token, without its secret.",
    groups: &[&[
        ("id", TOKEN_ID, "Its id"),
        ("user", USER, "Its user"),
        ("name", OrNull(&Text("pipeline")), "What it is for"),
        ("roles", OrNull(&ROLES), "The roles that narrow it. Null: it may all that its user may"),
        ("session", OrNull(&Word(&["password", "provider"])), "The sign-on that it ends with"),
        ("created_at", OrNull(&Time), "When it was created, if that is known"),
        ("expires_at", Time, "When it expires"),
        ("last_used_at", OrNull(&Time), "When it was last used, to within an hour"),
    ]],
};

#[rustfmt::skip]
const ACCOUNT: Record = Record {
    name: "Account",
    about: "Who sends a request.",
    groups: &[SENDER, &[
        ("user", USER, "The user"),
        ("robot", Flag, "Whether it gets in by tokens only"),
        ("roles", ROLES, "The roles of the user"),
        ("administrator", Flag, "Whether the sender may do everything"),
        ("rules", List(&Map(&Any)), "The rules of the roles that both the user and the token allow in full"),
        ("identity", Optional(&Map(&Any)), "Who the user is at a provider"),
        ("token", Optional(&Of(&TOKEN_INFO)), "The token of the request"),
    ]],
};

#[rustfmt::skip]
const DECISION: Record = Record {
    name: "Decision",
    about: "Whether a user may do something.",
    groups: &[&[
        ("allowed", Flag, "The answer"),
        ("reason", Text("user `deploy` is disabled"), "Why, for people"),
    ]],
};

#[rustfmt::skip]
const SECRET: Record = Record {
    name: "Secret",
    about: "A secure param of a machine.",
    groups: &[&[
        ("name", Text("disk_passphrase"), "The param"),
        ("value", Any, "Its value"),
        ("from", Any, "Where it is set"),
    ]],
};

#[rustfmt::skip]
const OFFERS: Record = Record {
    name: "SignOnOffers",
    about: "The providers with which people can sign on.",
    groups: &[&[
        ("items", List(&Named("SignOnOffer")), "The providers"),
        ("next", OrNull(&Text("company")), "Always null"),
    ]],
};

#[rustfmt::skip]
const ORIGIN: Record = Record {
    name: "Origin",
    about: "Where a request came from.",
    groups: &[SENDER, &[
        ("node", NODE, "The node that got it"),
        ("token", Optional(&TOKEN_ID), "The id of its token"),
        ("token_name", Optional(&Text("pipeline")), "The name of its token"),
    ]],
};

#[rustfmt::skip]
const AUDIT_ENTRY: Record = Record {
    name: "AuditEntry",
    about: "Something that somebody did or tried.",
    groups: &[IDENTITY, &[
        ("id", Text("audit-17"), "Its stream and its number"),
        ("at", Time, "When it was recorded"),
        ("revision", REVISION, "The revision of the write"),
        ("actor", USER, "Who did it"),
        ("origin", Optional(&Of(&ORIGIN)), "From where. Absent if a node or a machine acted"),
        ("action", Text("updated"), "What was done"),
        ("outcome", Word(&["done", "refused", "failed"]), "What became of it"),
        ("detail", Optional(&Text("bootenv debian-12")), "More about it, for people"),
        ("count", Optional(&Number(12)), "How often it happened within a minute"),
        ("object", Optional(&Map(&Any)), "The thing afterwards, or before it was deleted. It has no secrets"),
        ("changes", Optional(&List(&Of(&FIELD_CHANGE))), "The fields that changed"),
        ("digest", Optional(&DIGEST), "The digest of this entry, for who may read everything"),
        ("previous", Optional(&DIGEST), "The digest of the entry before it in the stream"),
    ]],
};

#[rustfmt::skip]
const FIELD_CHANGE: Record = Record {
    name: "FieldChange",
    about: "A field that changed. Secrets are hidden.",
    groups: &[&[
        ("field", Text("labels.rack"), "Its name"),
        ("before", Any, "Its old value"),
        ("after", Any, "Its new value"),
    ]],
};

#[rustfmt::skip]
const AUDIT_PAGE: Record = Record {
    name: "AuditPage",
    about: "A page of the audit record.",
    groups: &[FROM_JOURNAL, &[
        ("items", List(&Of(&AUDIT_ENTRY)), "The entries"),
        ("partial", Flag, "Whether your rights may hide some entries"),
    ]],
};

#[rustfmt::skip]
const VERIFICATION: Record = Record {
    name: "Verification",
    about: "Whether the journal on one node has no gap and no changed entry.",
    groups: &[&[
        ("whole", Flag, "Whether no problem was found"),
        ("node", NODE, "The node that checked its copy"),
        ("head", HEAD, "The newest entry of the audit record. Keep it for a later check"),
        ("streams", List(&Of(&STREAM)), "What was checked"),
        ("problems", List(&Text("entry 17 was changed")), "What is wrong, and where"),
    ]],
};

#[rustfmt::skip]
const STREAM: Record = Record {
    name: "JournalStream",
    about: "A part of the journal with a chain of its own.",
    groups: &[&[
        ("stream", Word(&["audit", "refusals", "alerts", "leases"]), "Its name"),
        ("first", OrNull(&Number(1)), "The number of the oldest entry that is kept"),
        ("last", OrNull(&Number(17)), "The number of the newest entry"),
        ("entries", Number(17), "How many entries were read"),
        ("files", Number(0), "How many sealed files it has"),
        ("head", HEAD, "The id and the digest of the newest entry"),
    ]],
};

#[rustfmt::skip]
const VERSION: Record = Record {
    name: "ObjectVersion",
    about: "One version of an object, without secrets.",
    groups: &[IDENTITY, &[
        ("revision", REVISION, "The revision that wrote it"),
        ("action", Word(&["updated", "created", "deleted", "existed"]), "`existed`: it is older than the record"),
        ("at", OrNull(&Time), "When it was written, if that is known"),
        ("actor", OrNull(&USER), "Who wrote it, if that is known"),
        ("origin", Optional(&Of(&ORIGIN)), "From where, for who may read the audit record"),
        ("fields", FIELDS, "The fields that changed"),
        ("object", Map(&Any), "The object afterwards, or before it was deleted"),
        ("before", OrNull(&Map(&Any)), "The object before it was updated"),
    ]],
};

#[rustfmt::skip]
const HISTORY: Record = Record {
    name: "History",
    about: "A page of the versions of an object.",
    groups: &[FROM_JOURNAL, &[
        ("items", List(&Of(&VERSION)), "The versions"),
        ("revision", REVISION, "The revision of the cluster"),
    ]],
};

#[rustfmt::skip]
const PAST_ADDRESS: Record = Record {
    name: "PastAddress",
    about: "Who had an address at a time.",
    groups: &[&[
        ("address", ADDRESS, "The address"),
        ("at", Time, "The time"),
        ("recorded_since", Time, "How far the history of leases goes back"),
        ("partial", Flag, "Whether your rights may hide the lease"),
        ("lease", OrNull(&Of(&PAST_LEASE)), "The lease, if there was one"),
    ]],
};

#[rustfmt::skip]
const PAST_LEASE: Record = Record {
    name: "PastLease",
    about: "The time in which one client had an address.",
    groups: &[&[
        ("address", ADDRESS, "The address"),
        ("subnet", Text("lab"), "Name of its subnet"),
        ("mac", OrNull(&MAC), "The MAC of the client"),
        ("client", MAC, "The MAC or the client identifier by which the subnet knew it"),
        ("hostname", OrNull(&MACHINE), "The host name that it sent"),
        ("machine", OrNull(&MACHINE), "The name that its machine had"),
        ("state", Word(&["released", "bound", "declined", "expired"]), "How it ended, or `bound`"),
        ("since", Time, "When it began"),
        ("until", OrNull(&Time), "When it ended, or will end"),
    ]],
};

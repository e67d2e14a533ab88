//! The schemas of answers that are not objects: problems, results of writes, events and pages.

mod access;
mod site;

use muster_storage::model::schema_of;
use muster_types::problem::CODES;
use serde_json::{Value, json};

use super::components::{Components, named};
use crate::oidc;
use crate::query::records::{CHECK_WARNINGS, MACHINE, REVISION};
use crate::query::types::Type::{
    self, Any, Either, Flag, List, Map, Named, Number, Of, Optional, OrNull, Text, Time, Word,
};
use crate::query::types::{
    Member, Nesting, Record, add_members, add_required, list, object, or_null,
};
use crate::rest::bulk::Outcome;

pub use site::OF_ONE_LEASE;

const RECORDS: &[&Record] = &[
    &OBJECT_KEY,
    &PROBLEM,
    &OBJECT_PROBLEM,
    &TRIAL,
    &RENDER_FAILURE,
    &DRY_RUN,
    &DIFFERENCE,
    &APPLIED,
    &APPLIED_OBJECT,
    &CONTENT_RESULT,
    &CHANGED_TEXT,
    &BULK_RESULT,
    &BULK_ITEM,
    &SET_SUMMARY,
    &SET_MEMBERS,
    &LAST_REPORT,
    &EVENT,
    &TOKEN,
    &JOIN_TOKEN,
];

const FIELDS: Type = List(&Text("labels.rack"));
const DETAIL: Type = Text("macs: a machine needs at least one MAC");

pub fn define(components: &mut Components) {
    for record in RECORDS.iter().chain(site::RECORDS).chain(access::RECORDS) {
        components.schema(record.name, record.schema(Nesting::ByReference));
    }
    for item in [
        "Event",
        "SetSummary",
        "BootStep",
        "EffectiveParam",
        "TokenInfo",
        "Secret",
    ] {
        components.schema(&format!("{item}Page"), page(named(item)));
    }
    let codes = CODES.iter().map(|(code, status, title)| {
        let meaning = format!("{title} ({}).", status.as_u16());
        json!({"const": code, "description": meaning})
    });
    components.schema("ProblemCode", json!({"oneOf": Value::from_iter(codes)}));
    components.schema("Outcome", schema_of::<Outcome>().to_value());
    components.schema("SignOnOffer", schema_of::<oidc::Offer>().to_value());
    components.schema("Session", schema_of::<oidc::Granted>().to_value());
    components.schema("CurrentLock", or_null(named("Lock")));
    components.schema("Document", object("An OpenAPI document."));
}

/// A page of a list.
pub fn page(item: Value) -> Value {
    let mut schema = object("A page of a list.");
    add_required(&mut schema, "items", list(item));
    add_members(&mut schema, OF_PAGES, Nesting::ByReference);
    schema
}

#[rustfmt::skip]
const OF_PAGES: &[Member] = &[
    ("next", OrNull(&MACHINE), "Send this as `after` for the next page. Null on the last page"),
    ("revision", REVISION, "A watch that starts after this revision misses no change"),
];

#[rustfmt::skip]
pub const OF_SEARCHES: &[Member] = &[
    ("count", Optional(&Number(12)), "With `count=true`: the matches on this page and all later ones"),
];

#[rustfmt::skip]
pub const OF_WRITES: &[Member] = &[
    ("warnings", Optional(&List(&Text("machine `m1`: profile `web` does not exist"))),
        "After a write: what may be a mistake"),
    ("trial", Optional(&Of(&TRIAL)), "After a write: the trial renders for the machines that it affects"),
];

#[rustfmt::skip]
const IDENTITY: &[Member] = &[
    ("kind", Text("machine"), "Its kind"),
    ("key", MACHINE, "Its key"),
];

#[rustfmt::skip]
const IN_TEMPLATE: &[Member] = &[
    ("template", Optional(&OrNull(&Text("preseed"))), "The template that has the error"),
    ("line", Optional(&OrNull(&Number(3))), "The line of the error"),
    ("column", Optional(&OrNull(&Number(14))), "The column of the error"),
    ("param", Optional(&OrNull(&Text("timezone"))), "The param that the error is about"),
];

#[rustfmt::skip]
const BEFORE_AND_AFTER: &[Member] = &[
    ("before", Optional(&OrNull(&Map(&Any))), "In a dry run: its fields now, without secrets"),
    ("after", Optional(&OrNull(&Map(&Any))), "In a dry run: its fields after the write, without secrets"),
];

const OBJECT_KEY: Record = Record {
    name: "ObjectKey",
    about: "Names an object.",
    groups: &[IDENTITY],
};

#[rustfmt::skip]
const PROBLEM: Record = Record {
    name: "Problem",
    about: "Why a request was refused or has failed (RFC 9457).",
    groups: &[IN_TEMPLATE, &[
        ("type", Text("urn:muster:problem:invalid"), "The code as a URI"),
        ("code", Named("ProblemCode"), "For programs. Codes do not change"),
        ("status", Number(422), "The HTTP status"),
        ("title", Text("A value is not valid"), "What the code means"),
        ("detail", DETAIL, "For people: what is wrong, and what to do next"),
        ("field", Optional(&Text("macs")), "The field of the body that is wrong"),
        ("parameter", Optional(&Text("where")), "The parameter of the query that is wrong"),
        ("problems", Optional(&List(&Either(&Of(&OBJECT_PROBLEM), &DETAIL))),
            "All problems that were found. Those of an install are texts"),
        ("failures", Optional(&List(&Of(&RENDER_FAILURE))), "The renders that would fail"),
        ("current", Optional(&REVISION), "The revision that the object has now, or 0 if it is gone"),
        ("read", Optional(&REVISION), "The revision that was sent"),
        ("sets", Optional(&List(&Text("site"))), "The sets that give a field different values"),
        ("deletions", Optional(&List(&Of(&OBJECT_KEY))), "What an apply would have deleted"),
        ("values", Optional(&Map(&Any)), "After a wait: the values that the fields of the condition have"),
        ("accepted", Optional(&List(&Text("application/json"))), "The media types or encodings that the API reads"),
        ("verb", Optional(&Text("install")), "The right that is missing"),
        ("kind", Optional(&Text("machines")), "The kind on which it is missing"),
        ("key", Optional(&MACHINE), "The thing on which it is missing. Empty if it is no single one"),
        ("offset", Optional(&Number(4096)), "Where the upload continues"),
    ]],
};

#[rustfmt::skip]
const OBJECT_PROBLEM: Record = Record {
    name: "ObjectProblem",
    about: "A problem of one of the objects that were sent.",
    groups: &[&[
        ("index", Number(0), "The position of the object, counted from 0"),
        ("kind", OrNull(&Text("machine")), "Its kind"),
        ("key", OrNull(&MACHINE), "Its key"),
        ("field", OrNull(&Text("macs")), "The field that is wrong"),
        ("code", Named("ProblemCode"), "For programs"),
        ("detail", DETAIL, "For people"),
    ]],
};

#[rustfmt::skip]
const TRIAL: Record = Record {
    name: "Trial",
    about: "The result of rendering templates before a write.",
    groups: &[&[
        ("machines", Number(12), "How many machines were tried"),
        ("of", Number(12), "How many machines the write affects"),
        ("texts", Number(24), "How many texts were rendered"),
        ("complete", Flag, "Whether everything was tried"),
        ("failures", List(&Of(&RENDER_FAILURE)), "The first renders that failed"),
        ("warnings", CHECK_WARNINGS, "What the checks of bootenvs warn about"),
    ]],
};

#[rustfmt::skip]
const RENDER_FAILURE: Record = Record {
    name: "RenderFailure",
    about: "A text that cannot be rendered for a machine.",
    groups: &[IN_TEMPLATE, &[
        ("machine", MACHINE, "Name of the machine"),
        ("place", Text("kernel_args"), "Where the text is used"),
        ("message", Text("param `timezone` is not set"), "What is wrong"),
    ]],
};

#[rustfmt::skip]
const DRY_RUN: Record = Record {
    name: "DryRun",
    about: "What a write would change. Nothing was written.",
    groups: &[OF_WRITES, &[
        ("items", List(&Of(&DIFFERENCE)), "The changes"),
        ("revision", REVISION, "The present revision of the cluster"),
    ]],
};

#[rustfmt::skip]
const DIFFERENCE: Record = Record {
    name: "Difference",
    about: "One change that a write would make.",
    groups: &[IDENTITY, BEFORE_AND_AFTER, &[
        ("result", Word(&["changed", "created", "deleted"]), "What would become of it"),
        ("fields", FIELDS, "The fields that would change"),
    ]],
};

#[rustfmt::skip]
const APPLIED: Record = Record {
    name: "Applied",
    about: "The result of an apply.",
    groups: &[OF_WRITES, &[
        ("items", List(&Of(&APPLIED_OBJECT)), "What became of each object"),
        ("revision", REVISION, "The revision of the write. In a dry run, that of the cluster"),
    ]],
};

#[rustfmt::skip]
const APPLIED_OBJECT: Record = Record {
    name: "AppliedObject",
    about: "What an apply did to one object.",
    groups: &[IDENTITY, BEFORE_AND_AFTER, &[
        ("result", Word(&["changed", "created", "unchanged", "deleted", "kept"]), "What became of it"),
        ("created", Flag, "Whether it is new"),
        ("fields", FIELDS, "The fields that changed"),
        ("over", FIELDS, "Those of them that somebody else had changed since the last apply"),
        ("taken_back", Optional(&FIELDS), "Those of them that were in the last apply, but not in this one"),
        ("left", FIELDS, "Stored fields that were not sent and stay"),
        ("reason", Optional(&Text("it is locked")), "Why pruning did not delete it"),
    ]],
};

#[rustfmt::skip]
const CONTENT_RESULT: Record = Record {
    name: "ContentResult",
    about: "The result of installing or upgrading content.",
    groups: &[OF_WRITES, &[
        ("items", Optional(&List(&Of(&DIFFERENCE))), "In a dry run: the objects that would change"),
        ("texts", Optional(&List(&Of(&CHANGED_TEXT))), "In a dry run: what machines would get that differs"),
        ("machines", Optional(&Number(12)), "In a dry run: how many machines boot a bootenv or were installed by one"),
        ("compared", Optional(&Number(12)), "In a dry run: for how many of them the texts were compared"),
        ("revision", REVISION, "The present revision of the cluster"),
    ]],
};

#[rustfmt::skip]
const CHANGED_TEXT: Record = Record {
    name: "ChangedText",
    about: "A text of a machine before and after a change, without secrets.",
    groups: &[&[
        ("machine", MACHINE, "Name of the machine"),
        ("place", Text("kernel_args"), "Where the text is used"),
        ("before", Text("quiet"), "The text now"),
        ("after", Text("quiet console=ttyS0"), "The text after the change"),
    ]],
};

#[rustfmt::skip]
const BULK_RESULT: Record = Record {
    name: "BulkResult",
    about: "The result of one call that changes many objects.",
    groups: &[&[
        ("items", List(&Of(&BULK_ITEM)), "The first objects with each outcome"),
        ("done", Number(12), "How many were changed"),
        ("unchanged", Number(0), "How many were already as they should be"),
        ("refused", Number(0), "How many could not be changed"),
        ("left", Number(0), "How many are left for the next call"),
        ("next", OrNull(&MACHINE), "Send this as `select.after` to skip those that are finished"),
        ("revision", REVISION, "The revision of the cluster after the call"),
    ]],
};

#[rustfmt::skip]
const BULK_ITEM: Record = Record {
    name: "BulkItem",
    about: "What became of one of many objects.",
    groups: &[OF_WRITES, &[
        ("key", MACHINE, "Its key"),
        ("outcome", Named("Outcome"), "What became of it"),
        ("code", Optional(&Named("ProblemCode")), "Why it was not changed, for programs"),
        ("reason", Optional(&DETAIL), "Why it was not changed, for people"),
        ("changes", Optional(&List(&Of(&DIFFERENCE))), "In a dry run: what would change"),
    ]],
};

#[rustfmt::skip]
const SET_SUMMARY: Record = Record {
    name: "SetSummary",
    about: "A set that was applied.",
    groups: &[&[
        ("name", Text("site"), "Its name"),
        ("objects", Number(100), "How many objects it has"),
    ]],
};

#[rustfmt::skip]
const SET_MEMBERS: Record = Record {
    name: "SetMembers",
    about: "The objects that one apply answers for.",
    groups: &[&[
        ("name", Text("site"), "Name of the set"),
        ("items", List(&Of(&OBJECT_KEY)), "Its objects"),
    ]],
};

#[rustfmt::skip]
const LAST_REPORT: Record = Record {
    name: "LastReport",
    about: "The last report of a machine.",
    groups: &[&[
        ("at", Time, "When it was stored"),
        ("body", Text("installed on /dev/sda"), "The text that the machine sent"),
    ]],
};

#[rustfmt::skip]
const EVENT: Record = Record {
    name: "Event",
    about: "A change. The event `synced` has only `action` and `revision`.",
    groups: &[&[
        ("action", Word(&["created", "updated", "deleted", "listed", "synced", "left"]),
            "In a watch, `listed` is an item of the list, `synced` its end, and `left` no longer matches"),
        ("revision", REVISION, "The revision of the change"),
        ("at", Optional(&Time), "When it was made"),
        ("actor", Optional(&Text("admin")), "Who made it"),
        ("kind", Optional(&Text("machine")), "The kind of what changed"),
        ("key", Optional(&MACHINE), "Its key"),
        ("object", Optional(&Map(&Any)), "Its fields after the change, or before it was deleted"),
    ]],
};

#[rustfmt::skip]
const TOKEN: Record = Record {
    name: "Token",
    about: "A new token of a user. It is shown only once.",
    groups: &[&[
        ("token", Text("mst_example"), "Send it as `Authorization: Bearer TOKEN`"),
        ("id", access::TOKEN_ID, "Its id, by which it is revoked"),
        ("user", Text("deploy"), "Its user"),
        ("expires_at", Time, "When it expires"),
    ]],
};

#[rustfmt::skip]
const JOIN_TOKEN: Record = Record {
    name: "JoinToken",
    about: "A token with which nodes can join. It is shown only once.",
    groups: &[&[
        ("token", Text("example"), "The contents for `--join-token-file`"),
    ]],
};

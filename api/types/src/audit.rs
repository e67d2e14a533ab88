//! The past: the audit record, and the versions of objects.

use muster_model::access::Scope::Audit;
use muster_model::access::Verb::{Read, Write};
use muster_model::{Sha256, journal};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::access::{Arrival, TOKEN_ID};
use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, get, post};
use crate::objects::{ETAG, Item, is_kind};
use crate::query::{Order, Paging};
use crate::values::{DIGEST, OpenFields, REVISION, Time};

const HEAD: &str = "audit-17:6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c";
const LOST: &str = "no node has the entries 1 to 2000";

endpoints! {
    /// List entries of the audit record.
    pub const LIST_AUDIT: Endpoint<AuditPage, (), AuditQuery> = get("/audit", Permission(Read, Audit)).refuses(&[409]);
    /// Check that the journal has no gap and no changed entry.
    pub const VERIFY_AUDIT: Endpoint<Verification, (), VerifyQuery> = get("/audit/verify", Permission(Read, Audit)).refuses(&[409]);
    /// List the versions of the {one} with this key.
    pub const GET_HISTORY: Endpoint<History, (), Paging> =
        get("/history/{all}/{key}", OfKind(Read)).for_each(is_kind, "get_history_of_{one}").refuses(&[409]);
    /// Write an earlier version of the {one} with this key.
    pub const REVERT: Endpoint<Item, Revert> = post("/revert/{all}/{key}", OfKind(Write))
        .for_each(is_kind, "revert_{one}").dry(Dry::Report).with_trial().conditional().headers(&[], ETAG).refuses(&[410]);
    /// Create the deleted {one} with this key again.
    pub const UNDELETE: Endpoint<Item, Undelete> = post("/undelete/{all}/{key}", OfKind(Write))
        .for_each(is_kind, "undelete_{one}").dry(Dry::Report).with_trial().statuses(&[201]).headers(&[], ETAG).refuses(&[410]);
}

queries! {
    /// Which entries to list.
    pub struct AuditQuery {
        /// Only what this user did, or root with this login name.
        pub actor: Option<String> = "admin",
        /// Only events of this kind, as in `machine`.
        pub kind: Option<String> = "machine",
        /// Only events of the object with this key.
        pub key: Option<String> = "m1",
        /// Only this action, as in `deleted`.
        pub action: Option<String>,
        /// Only entries with this outcome.
        pub outcome: Option<journal::ActEnding>,
        /// Only entries from this time on, as in RFC 3339.
        pub since as "from": Option<String> = "2026-01-01T00:00:00Z",
        /// Only entries up to this time.
        pub until: Option<String>,
        /// Which entries come first.
        pub order?: Order,
        /// `again` of an earlier answer to the same search. This read is then not recorded once more in that hour.
        pub again: Option<String>,
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }

    /// What the audit log must have.
    pub struct VerifyQuery {
        /// `ID:DIGEST` of an entry that you noted earlier. The audit log must still have it.
        pub head: Option<String>,
    }
}

/// Which version to write again.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"to": REVISION}))]
#[serde(deny_unknown_fields)]
pub struct Revert {
    /// Its revision, as the history shows it.
    pub to: u64,
    /// The secret of a webhook or the private key of a certificate. Default: the present one.
    #[serde(default)]
    pub secret: Option<String>,
}

/// What a deleted object needs to exist again.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Undelete {
    /// For a machine: also bring back its BMC password and its secure params, if they are still kept. If it was created
    /// anew meanwhile, it gets those that it lacks, and with `force` all of them. This needs the permission `secrets`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_secrets: bool,
    /// The secret of a webhook or the private key of a certificate.
    #[serde(default)]
    pub secret: Option<String>,
}

words! {
    /// What became of an act.
    pub enum AuditEnding from journal::ActEnding { Done = "done", Refused = "refused", Failed = "failed" }
}

words! {
    /// A part of the journal.
    pub enum Stream from journal::Stream { Audit = "audit", Refusals = "refusals", Alerts = "alerts", Leases = "leases", Machines = "machines" }
}

words! {
    /// How a version came to be.
    pub enum VersionAction { Updated = "updated", Created = "created", Deleted = "deleted", Existed = "existed" }
}

answers! {
    /// A page of the audit log.
    pub struct AuditPage {
        /// The entries.
        pub items: Vec<AuditEntry>,
        /// Send this as `after` for the next page. Null on the last page.
        pub next: Option<String> = "17",
        /// Whether your permissions may hide some entries.
        pub partial: bool,
        /// Send this as `again` to follow the audit log without adding to it.
        pub again?: String = "6923dd1b",
        /// The files of the journal that could not be read.
        pub lost: Vec<String> = [LOST],
    }

    /// Something that somebody did or tried.
    pub struct AuditEntry {
        /// Its stream and its number.
        pub id: String = "audit-17",
        /// When it was recorded.
        pub at: Time,
        /// The revision of the write.
        pub revision: u64 = REVISION,
        /// Who did it.
        #[schemars(!skip_serializing_if)] // Only webhooks get entries without it.
        pub actor?: Option<String> = "deploy",
        /// From where. Absent if a node or a machine acted.
        pub origin?: Option<Origin>,
        /// What was done.
        pub action: String = "updated",
        /// Its kind.
        pub kind: String = "machine",
        /// Its key.
        pub key: String = "m1",
        /// What became of it.
        pub outcome: AuditEnding,
        /// More about it, for people.
        pub detail?: String = "bootenv debian-12",
        /// How often it happened within a minute.
        pub count?: Option<u64> = 12,
        /// The thing afterwards, or before it was deleted. It has no secrets.
        pub object?: Option<OpenFields>,
        /// The fields that changed.
        pub changes?: Option<Vec<FieldChange>>,
        /// The digest of this entry, for who may read everything.
        pub digest?: Option<String> = DIGEST,
        /// The digest of the entry before it in the stream.
        pub previous?: Option<String> = DIGEST,
    }

    /// Where a request came from.
    pub struct Origin {
        /// How it came in.
        #[serde(flatten)]
        pub arrival: Arrival,
        /// The node that got it.
        pub node: String = "n1",
        /// The id of its token.
        pub token?: Option<String> = TOKEN_ID,
        /// The name of its token.
        pub token_name?: Option<String> = "pipeline",
    }

    /// A field that changed. Secrets are hidden.
    pub struct FieldChange {
        /// Its name.
        pub field: String = "labels.rack",
        /// Its old value.
        pub before: Value,
        /// Its new value.
        pub after: Value,
    }

    /// Whether the journal on one node has no gap and no changed entry.
    pub struct Verification {
        /// Whether no problem was found.
        pub whole: bool,
        /// The node that checked its copy.
        pub node: String = "n1",
        /// The newest entry of the audit log. Keep it for a later check.
        pub head: Option<String> = HEAD,
        /// What was checked.
        pub streams: Vec<JournalStream>,
        /// What is wrong, and where.
        pub problems: Vec<String> = ["entry 17 was changed"],
    }

    /// A part of the journal with a chain of its own.
    pub struct JournalStream {
        /// Its name.
        pub stream: Stream,
        /// The number of the oldest entry that is kept.
        pub first: Option<u64> = 1,
        /// The number of the newest entry.
        pub last: Option<u64> = 17,
        /// How many entries were read.
        pub entries: u64 = 17,
        /// How many sealed files it has.
        pub files: usize = 0,
        /// The id and the digest of the newest entry.
        pub head: Option<String> = HEAD,
    }

    /// A page of the versions of an object.
    pub struct History {
        /// The versions.
        pub items: Vec<ObjectVersion>,
        /// Send this as `after` for the next page. Null on the last page.
        pub next: Option<String> = "17",
        /// The revision of the cluster.
        pub revision: u64 = REVISION,
        /// The files of the journal that could not be read.
        pub lost: Vec<String> = [LOST],
    }

    /// One version of an object, without secrets.
    pub struct ObjectVersion {
        /// Its kind.
        pub kind: String = "machine",
        /// Its key.
        pub key: String = "m1",
        /// The revision that wrote it.
        pub revision: u64 = REVISION,
        /// `existed`: it is older than the audit log.
        pub action: VersionAction,
        /// When it was written, if that is known.
        pub at: Option<Time>,
        /// Who wrote it, if that is known.
        pub actor: Option<String> = "deploy",
        /// From where, for who may read the audit log.
        pub origin?: Option<Origin>,
        /// The fields that changed.
        pub fields: Vec<String> = ["labels.rack"],
        /// The object afterwards, or before it was deleted.
        pub object: OpenFields,
        /// The object before it was updated.
        pub before: Option<OpenFields>,
    }
}

impl From<&journal::Origin> for Origin {
    fn from(origin: &journal::Origin) -> Self {
        Self {
            arrival: origin.into(),
            node: origin.node.clone(),
            token: origin.token.clone(),
            token_name: origin.token_name.clone(),
        }
    }
}

/// An entry and its digest, as somebody noted them. If they still fit, nothing up to this entry was changed.
#[derive(Clone, Copy, Debug)]
pub struct Head {
    /// The stream of the entry.
    pub stream: journal::Stream,
    /// Its number in the stream.
    pub number: u64,
    /// Its digest.
    pub digest: Sha256,
}

impl std::str::FromStr for Head {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (id, digest) = text.trim_start_matches('\u{feff}').trim().split_once(':')?;
            let (word, number) = id.split_once('-')?;
            let stream = journal::Stream::ALL
                .into_iter()
                .find(|it| it.word() == word)?;
            Some(Self {
                stream,
                number: number.parse().ok()?,
                digest: digest.to_lowercase().parse().ok()?,
            })
        };
        parse().ok_or("must be ID:DIGEST, as `muster audit verify` prints it: audit-17, a colon, and 64 hexadecimal digits")
    }
}

impl std::fmt::Display for Head {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}:{}", self.stream.word(), self.number, self.digest)
    }
}

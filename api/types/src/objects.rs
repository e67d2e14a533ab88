//! What all kinds of objects have in common. Searches and waits are also for leases and nodes.
//!
//! The fields that people write are those of the kind in the model. In the name of a schema, `KIND` stands for the
//! resource of the route.

use muster_model::ObjectKind::{Artifact, User};
use muster_model::access::Verb::{Delete, Read, Write};
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::endpoint::Needs::{OfKind, Owner};
use crate::endpoint::{Dry, Endpoint, Media, delete, get, patch, post, put};
use crate::machines::{Install, Lock, PooledMachine};
use crate::resource::Resource;
use crate::values::{Done, Page, REVISION, Time};
use crate::writes::Told;

/// How long a wait may take at most, in seconds.
pub const WAIT_SECS_MAX: u64 = 7 * 24 * 3600;

/// The header of an answer that has one object.
pub(crate) const ETAG: &[&str] = &["ETag"];

pub(crate) fn is_kind(resource: Resource) -> bool {
    matches!(resource, Resource::Objects(_))
}

/// Artifacts are uploaded.
fn is_written(resource: Resource) -> bool {
    is_kind(resource) && resource != Resource::Objects(Artifact)
}

endpoints! {
    /// List {all}.
    pub const LIST_OBJECTS: Endpoint<Page<Item>, (), ListQuery> = get("/{all}", OfKind(Read)).for_each(is_kind, "list_{all}");
    /// Create a new {one}.
    pub const CREATE_OBJECT: Endpoint<Item, ObjectBody> = post("/{all}", OfKind(Write))
        .for_each(is_written, "create_{one}").dry(Dry::Report).with_trial().creates().statuses(&[201]).headers(&[], ETAG);
    /// Return the {one} with this key.
    pub const GET_OBJECT: Endpoint<Item> = get("/{all}/{key}", OfKind(Read))
        .for_each(is_kind, "get_{one}").conditional().statuses(&[200, 304]).headers(&[], ETAG);
    /// Create or replace the {one} with this key.
    pub const PUT_OBJECT: Endpoint<Item, ObjectBody> = put("/{all}/{key}", OfKind(Write))
        .for_each(is_written, "put_{one}").dry(Dry::Report).with_trial().conditional().statuses(&[200, 201]).headers(&[], ETAG);
    /// Change fields of the {one} with this key, by merge patch (RFC 7396) or JSON patch (RFC 6902).
    pub const PATCH_OBJECT: Endpoint<Item, PatchBody> = patch("/{all}/{key}", OfKind(Write))
        .for_each(|it| is_kind(it) && it != Resource::Objects(User), "patch_{one}")
        .takes(Media::Patch).dry(Dry::Report).with_trial().conditional().headers(&[], ETAG);
    /// Change fields of the user with this key, by merge patch (RFC 7396) or JSON patch (RFC 6902).
    pub const PATCH_USER: Endpoint<Item, PatchBody> =
        patch("/users/{key}", Owner(Write)).takes(Media::Patch).dry(Dry::Report).conditional().headers(&[], ETAG);
    /// Delete the {one} with this key.
    pub const DELETE_OBJECT: Endpoint<Done> =
        delete("/{all}/{key}", OfKind(Delete)).for_each(is_kind, "delete_{one}").dry(Dry::Report).with_trial().conditional();
    /// Search, sort and count {all}.
    pub const SEARCH: Endpoint<Matches, (), SearchQuery> = get("/search/{all}", OfKind(Read)).for_each(|_| true, "search_{all}");
    /// Wait until the {one} with this key meets a condition.
    pub const WAIT: Endpoint<Awaited, (), WaitQuery> =
        get("/wait/{all}/{key}", OfKind(Read)).for_each(|_| true, "wait_for_{one}").refuses(&[409]);
}

queries! {
    /// Which objects to list.
    pub struct ListQuery {
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
        /// Only machines with these labels, as in `rack=r[1-3],!spare`. Put a value with commas or brackets in quotes.
        pub label: Option<String> = "rack=r1",
    }

    /// What to search for.
    pub struct SearchQuery {
        /// Only items that meet this condition, as in `labels.rack in (r1, r2) and not locked`.
        pub r#where: Option<String> = "revision > 0",
        /// Only machines with these labels, as in `rack=r[1-3],!spare`. Put a value with commas or brackets in quotes.
        pub label: Option<String> = "rack=r1",
        /// Sort by these fields, separated by commas. `-` before a field puts the largest value first.
        pub sort: Option<String> = "-updated_at",
        /// Return only these fields of each item, separated by commas, as in `name,labels.rack`.
        pub fields: Option<String> = "revision,updated_at",
        /// `true`: add `count`, the number of matches on this page and all later ones.
        pub count?: bool,
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }

    /// What to wait for, and how long.
    pub struct WaitQuery {
        /// What to wait for: a condition as in a search, `exists` or `deleted`.
        pub r#for: String = "exists",
        /// Give up after this many seconds, at most a week. Default: 1800.
        pub timeout_secs: Option<u64>,
    }
}

/// A whole object, as people write it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "KINDWrite")]
pub struct ObjectBody(pub Value);

/// A merge patch, or the operations of a JSON patch.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "KINDPatch", example = json!({"description": "Ask the lab team"}))]
pub struct PatchBody(pub Value);

/// An object, a lease or a node, as a client reads it. It lacks the fields that the reader may not read.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Item {
    /// What it is.
    pub kind: String,
    /// Its version.
    #[serde(flatten)]
    pub stored: Stored,
    /// Whether it works.
    #[serde(flatten)]
    pub usable: Usable,
    /// Of a param, a template or a bootenv.
    #[serde(flatten)]
    pub content: InContent,
    /// Of a machine.
    #[serde(flatten)]
    pub machine: OfMachine,
    /// Of a user.
    #[serde(flatten)]
    pub user: OfUser,
    /// Of a certificate.
    #[serde(flatten)]
    pub certificate: OfCertificate,
    /// Of an installer image. An artifact has `holders` and `missing` too.
    #[serde(flatten)]
    pub files: OfMedium,
    /// In the answer to a write.
    #[serde(flatten)]
    pub told: Told,
    /// The other fields. Of an object, these are the ones that people write.
    #[serde(flatten)]
    pub fields: Map<String, Value>,
}

// Each resource has a schema of its own: see `resource_schemas::shown`.
schema!(Item, "KIND", inline: false, json_schema!({}));

/// An item that a search has found, or the fields of it that `fields` names.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Match(pub Value);

schema!(Match, "Match", inline: true, json_schema!({
    "anyOf": [crate::schema::named("KIND"), crate::schema::named("ChosenFields")]
}));

answers! {
    /// The version of a record. The answer to a write has only the revision if the object is deleted again.
    pub struct Stored {
        /// The revision of its last change.
        pub revision: u64 = REVISION,
        /// When it was created.
        pub created_at?: Option<Time>,
        /// When it last changed.
        pub updated_at?: Option<Time>,
    }

    /// What the cluster adds to every object.
    pub struct Usable {
        /// Whether it works now.
        pub available?: Option<bool>,
        /// Why it does not work.
        pub problems?: Option<Vec<String>> = ["bootenv `debian` does not exist"],
    }

    /// What the cluster adds to an object that can be a part of a content pack.
    pub struct InContent {
        /// The content pack that it belongs to. Such an object is read-only.
        pub owned_by?: Option<String> = "debian-12",
    }

    /// What the cluster adds to a machine.
    pub struct OfMachine {
        /// Its latest install, if one was requested.
        pub install?: Option<Install>,
        /// Its lock, if it is locked.
        pub locked?: Option<Lock>,
        /// Its pool and its holder, if it was offered.
        pub claim?: Option<PooledMachine>,
    }

    /// What the cluster adds to a user.
    pub struct OfUser {
        /// Whether it has no password, and gets in by tokens only.
        #[serde(rename = "robot")]
        pub service_account?: Option<bool>,
        /// Of a person from a provider: all roles that count, also those of its groups.
        pub effective_roles?: Option<Vec<String>> = ["operator"],
        /// Where each of them comes from.
        pub roles_from?: Option<Vec<String>> = ["operator from group ops"],
    }

    /// What the cluster adds to a certificate.
    pub struct OfCertificate {
        /// The names in the certificate.
        pub valid_for?: Option<Vec<String>> = ["muster.example.org"],
        /// When it expires.
        pub valid_until?: Option<Time>,
    }

    /// What the cluster adds to an installer image.
    pub struct OfMedium {
        /// The nodes that have all its files.
        pub holders?: Option<Vec<String>> = ["n1"],
        /// The nodes that are known to lack some of its files.
        pub missing?: Option<Vec<String>> = ["n1"],
        /// The size of all its files.
        pub total_bytes?: Option<u64> = 52_428_800,
        /// When the newest of its files was uploaded.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub uploaded_at: Option<Option<Time>>,
    }

    /// What the cluster adds to an artifact.
    pub struct OfArtifact {
        /// The nodes that have the file.
        pub holders?: Option<Vec<String>> = ["n1"],
        /// The nodes that are known to lack the file.
        pub missing?: Option<Vec<String>> = ["n1"],
    }

    /// A page of a list.
    #[schemars(rename = "KINDMatches")]
    pub struct Matches {
        /// The matches.
        #[serde(flatten)]
        pub page: Page<Match>,
        /// With `count=true`: the matches on this page and all later ones.
        pub count?: Option<usize> = 12,
        /// Only from a node of 0.8.0: set if `label` may mean other machines too.
        pub warnings?: Vec<String> = ["`label` was read as a selector"],
    }

    /// A condition is met. `object` is null if it was `deleted`.
    #[schemars(rename = "KINDAwaited")]
    pub struct Awaited {
        /// The item that meets it.
        #[schemars(with = "Option<Item>")]
        pub object: Value,
        /// The revision at which the condition was checked.
        pub revision: u64 = REVISION,
    }
}

impl<T> From<&muster_model::StoredRecord<T>> for Stored {
    fn from(record: &muster_model::StoredRecord<T>) -> Self {
        Self {
            revision: record.revision.0,
            created_at: Some(record.created_at.into()),
            updated_at: Some(record.updated_at.into()),
        }
    }
}

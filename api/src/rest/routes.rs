//! The table of routes: what each request does, which parameters it takes, and who may send it.
//! Every request is first checked against this table. A route that is not in it is not served. The
//! OpenAPI description is generated from it.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_storage::model::ObjectKind;

use super::bulk::Verb;
use crate::query::Resource;
use crate::rights::Who::{self, Admin, Everyone, Owner};

/// The path prefix of the API.
pub const ROOT: &str = "/api/v1";

/// A write below this prefix is a dry run.
pub const DRY_RUN: &str = "/dry-run";

/// A parameter of the query.
#[derive(Debug, PartialEq, Eq)]
pub struct Parameter {
    /// Tells it from other parameters with the same name.
    pub id: &'static str,
    /// Its name.
    pub name: &'static str,
    /// Which values it takes.
    pub value: Form,
    /// What it is for.
    pub summary: &'static str,
    /// Values that it can have.
    pub examples: &'static [&'static str],
}

impl Parameter {
    /// Whether the requests that take it cannot do without it.
    pub fn is_required(&self) -> bool {
        [FOR, TEMPLATE].contains(&self)
    }
}

/// Which values a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// `true` or `false`.
    Flag,
    /// A whole number.
    Number,
    /// Any text. The handler checks it.
    Text,
    /// One of these.
    Word(&'static [&'static str]),
}

macro_rules! parameters {
    ($($constant:ident = $name:literal, $form:expr, $summary:literal $(, $example:literal)*;)*) => {
        $(const $constant: &Parameter = &Parameter {
            id: stringify!($constant), name: $name, value: $form, summary: $summary, examples: &[$($example),*],
        };)*
    };
}

parameters! {
    CONSISTENCY = "consistency", Form::Word(&["linear", "local"]),
        "`linear`: the answer includes every write that was confirmed before, else 503. `local`: the answer is \
         what this node has. Default: `linear` with a quorum; without one, what this node has, marked with the \
         header Muster-Stale";
    MIN_REVISION = "min_revision", Form::Number,
        "Wait until this node has applied this revision, as an earlier answer gave it in Muster-Revision";
    FORCE = "force", Form::Flag,
        "`true`: write even if templates no longer render for some machines, or stored values do not fit a new schema";
    LIMIT = "limit", Form::Number, "Return at most this many items";
    AFTER = "after", Form::Text, "Start after this item: `next` of the previous page";
    LABEL = "label", Form::Text, "Only machines with this label: `NAME` or `NAME=VALUE`", "rack=r1";
    WHERE = "where", Form::Text, "Only items that meet this condition, as in `labels.rack in (r1, r2) and not locked`",
        "revision > 0";
    SORT = "sort", Form::Text,
        "Sort by these fields, separated by commas. `-` before a field puts the largest value first",
        "-updated_at";
    FIELDS = "fields", Form::Text,
        "Return only these fields of each item, separated by commas, as in `name,labels.rack`",
        "revision,updated_at";
    COUNT = "count", Form::Flag, "`true`: add `count`, the number of matches on this page and all later ones";
    FOR = "for", Form::Text, "What to wait for: a condition as in a search, `exists` or `deleted`", "exists";
    TIMEOUT_SECS = "timeout_secs", Form::Number, "Give up after this many seconds, at most a week. Default: 1800";
    KINDS = "kinds", Form::Text, "Only events of these kinds, separated by commas, as in `machine,install,step`",
        "machine,step";
    LIST = "list", Form::Flag, "`true`: begin with all that exists, unless the stream is resumed";
    SINCE = "after", Form::Number, "Start after this revision";
    PRUNE = "prune", Form::Flag, "`true`: delete the objects that the set had and that are not in this request";
    MAX_DELETIONS = "max_deletions", Form::Number,
        "Refuse the request if it would delete more objects than this. Default: 10";
    KIND = "kind", Form::Text, "Only events of this kind, as in `machine`", "machine";
    KEY = "key", Form::Text, "Only events of the object with this key", "m1";
    TO = "to", Form::Text, "The version to upgrade to. Default: the newest version that any node runs";
    ARTIFACTS = "artifacts", Form::Flag, "`true`: include the bytes of all artifacts";
    PROBE = "probe", Form::Flag, "`true`: nodes first search for other DHCP servers";
    TEMPLATE = "template", Form::Text, "Name of the template", "preseed";
    BOOTENV = "bootenv", Form::Text, "Render as if the machine booted this bootenv", "debian";
    SHA256 = "sha256", Form::Text, "The expected SHA-256. A file with another one is refused";
    MACHINE = "machine", Form::Text, "Name, UUID, MAC or address of the machine", "m1";
    MAC = "mac", Form::Text, "MAC of the machine, instead of `machine`", "52:54:00:00:00:50";
}

/// A request that the API serves.
#[derive(Clone, Debug)]
pub struct Route {
    /// What it does.
    pub summary: String,
    /// Who may send it.
    pub who: Who,
    /// Whether it supports `If-Match`.
    pub conditional: bool,
    /// Whether it only creates new objects. `If-None-Match: *` then always holds.
    pub creates: bool,
    /// Its own parameters.
    own: &'static [&'static Parameter],
    /// The parameters that many requests have in common.
    common: &'static [&'static Parameter],
}

impl Route {
    /// All parameters of its query.
    pub fn parameters(&self) -> impl Iterator<Item = &'static Parameter> {
        self.own.iter().chain(self.common).copied()
    }
}

/// Method, path below [`ROOT`], who may send it, own parameters, summary.
type Line = (
    &'static str,
    &'static str,
    Who,
    &'static [&'static Parameter],
    &'static str,
);

#[rustfmt::skip]
const ROUTES: &[Line] = &[
    ("get", "/cluster", Everyone, &[], "The state of the cluster, as this node sees it"),
    ("post", "/cluster/join-tokens", Admin, &[], "Create a token that new nodes need to join"),
    ("delete", "/cluster/join-tokens", Admin, &[], "Revoke all join tokens"),
    ("post", "/cluster/transfer", Admin, &[], "Hand leadership to another node"),
    ("post", "/cluster/drain", Admin, &[], "Prepare a node to be stopped. Default: this node"),
    ("get", "/cluster/upgrade", Everyone, &[TO],
        "Progress of an upgrade: which nodes are left, and why none can be taken down now"),
    ("post", "/cluster/finalize", Admin, &[],
        "Switch to the newest schema that all nodes support. Older versions cannot start after that"),
    ("post", "/cluster/replace", Admin, &[],
        "Replace a dead node with a node that has joined"),
    ("post", "/cluster/renew-certificates", Admin, &[],
        "Renew the key and certificate of a node. Default: all nodes, one after the other"),
    ("post", "/cluster/rotate-keys", Admin, &[],
        "Encrypt all secrets with a new key, and delete the older keys"),
    ("get", "/cluster/backup", Admin, &[ARTIFACTS],
        "A backup of the cluster. Its keys are encrypted with the passphrase in Muster-Passphrase"),
    ("get", "/nodes", Everyone, &[LIMIT, AFTER], "List nodes"),
    ("get", "/nodes/{key}", Everyone, &[], "A node by name or id"),
    ("delete", "/nodes/{key}", Admin, &[], "Remove a node for good"),
    ("get", "/leases", Everyone, &[LIMIT, AFTER], "List leases"),
    ("get", "/leases/{key}", Everyone, &[], "A lease by address"),
    ("delete", "/leases/{key}", Everyone, &[], "End a lease"),
    ("get", "/leases/{key}/why", Everyone, &[],
        "History of an address, a MAC or a machine: its leases, what DHCP would answer now, and what it refused"),
    ("get", "/events", Everyone, &[SINCE, KIND, KEY, LIMIT],
        "Follow changes as server-sent events. With `Accept: application/json`: the history as JSON"),
    ("get", "/diagnosis", Everyone, &[PROBE],
        "Problems of the site, with the facts behind them"),
    ("get", "/nodes/{key}/facts", Everyone, &[PROBE],
        "Facts about a node and the host that it runs on"),
    ("get", "/nodes/{key}/metrics", Everyone, &[],
        "Metrics of a node, in the Prometheus text format"),
    ("post", "/nodes/{key}/fail", Admin, &[],
        "Make a node fail, for a drill"),
    ("get", "/nodes/{key}/log", Everyone, &[], "The latest log lines of a node"),
    ("post", "/apply", Everyone, &[], "Write an array of objects: all of them, or none"),
    ("post", "/apply/preview", Everyone, &[],
        "Say what an apply of these objects would change, with each object before and after. Writes nothing"),
    ("post", "/apply/content", Everyone, &[], "Install or upgrade content that belongs together: all of it, or none"),
    ("get", "/sets", Everyone, &[], "List the sets that were applied"),
    ("get", "/sets/{name}", Everyone, &[], "The objects of a set"),
    ("delete", "/sets/{name}", Everyone, &[], "Forget a set. Its objects stay as they are"),
    ("post", "/sets/{name}/apply", Everyone, &[PRUNE, MAX_DELETIONS],
        "Write an array of objects as this set: all of them, or none"),
    ("get", "/watch", Everyone, &[KINDS, LABEL, WHERE, MACHINE, LIST, SINCE],
        "Follow changes of several kinds or of selected machines, as server-sent events"),
    ("get", "/boot/explain", Everyone, &[MACHINE, MAC], "What a machine would boot now, and why"),
    ("get", "/machines/{key}/render", Everyone, &[TEMPLATE, BOOTENV], "Render a template for a machine"),
    ("post", "/machines/{key}/install", Everyone, &[],
        "Install a machine"),
    ("get", "/machines/{key}/install", Everyone, &[],
        "The latest install of a machine, and its progress"),
    ("delete", "/machines/{key}/install", Everyone, &[],
        "Cancel the install of a machine. It boots from its disk"),
    ("put", "/machines/{key}/lock", Everyone, &[],
        "Lock a machine, so that nobody changes, installs or deletes it"),
    ("delete", "/machines/{key}/lock", Everyone, &[], "Unlock a machine"),
    ("patch", "/machines/{key}/labels", Everyone, &[],
        "Set labels of a machine. A value of null removes the label"),
    ("get", "/machines/{key}/report", Everyone, &[], "The last report that a machine sent, for example why its install failed"),
    ("get", "/machines/{key}/timeline", Everyone, &[],
        "The timeline of a machine: what nodes recorded of its latest boots"),
    ("post", "/machines/{key}/render", Everyone, &[TEMPLATE, BOOTENV],
        "Render other contents of a template for a machine, without a write"),
    ("get", "/machines/{key}/params", Everyone, &[],
        "The params of a machine, each with its value and where that is set"),
    ("post", "/users/{name}/tokens", Owner, &[], "Create a token for a user"),
    ("delete", "/users/{name}/tokens", Owner, &[], "Revoke all tokens of a user"),
    ("put", "/users/{name}/password", Owner, &[], "Set the password of a user"),
    ("put", "/artifacts/{key}", Everyone, &[SHA256], "Upload a file"),
    ("options", "/uploads", Everyone, &[],
        "The supported parts of tus.io, the protocol for resumable uploads"),
    ("post", "/uploads", Everyone, &[],
        "Begin an upload. Headers: Upload-Length, and Upload-Metadata with path and sha256"),
    ("post", "/uploads/announce", Everyone, &[],
        "Announce files to upload. Their uploads continue even if the token expires"),
    ("head", "/uploads/{id}", Everyone, &[], "Progress of an upload, in the header Upload-Offset"),
    ("patch", "/uploads/{id}", Everyone, &[],
        "Send bytes of an upload, starting at Upload-Offset. The last byte turns it into an artifact"),
    ("delete", "/uploads/{id}", Everyone, &[], "Abort an upload"),
];

/// The routes that every kind of object has: method, whether the path has a key, summary. `{all}` and
/// `{one}` stand for the kind.
const OBJECT_ROUTES: &[(&str, bool, &str)] = &[
    ("get", false, "List {all}"),
    ("post", false, "Create a new {one}"),
    ("get", true, "Return the {one} with this key"),
    ("put", true, "Create or replace the {one} with this key"),
    (
        "patch",
        true,
        "Change fields of the {one} with this key, by merge patch (RFC 7396) or JSON patch (RFC 6902)",
    ),
    ("delete", true, "Delete the {one} with this key"),
];

/// Routes by path and method, spelled as in OpenAPI.
pub type Table = BTreeMap<String, BTreeMap<&'static str, Route>>;

/// All routes below [`ROOT`].
pub static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table::new();
    let mut add = |method, path: String, object: Option<ObjectKind>, who, own, summary| {
        // A write accepts the parameters for reads too: it always has.
        let common: &'static [_] = match method {
            "get" => &[CONSISTENCY, MIN_REVISION],
            _ => &[FORCE, CONSISTENCY, MIN_REVISION],
        };
        let of_one = ["/{key}", "/install", "/lock", "/labels", "/password"];
        let route = Route {
            summary,
            who,
            conditional: method == "get"
                || path.contains('{') && of_one.iter().any(|end| path.ends_with(end)),
            creates: method == "post" && object.is_some(),
            own,
            common,
        };
        table.entry(path).or_default().insert(method, route);
    };
    for kind in ObjectKind::ALL {
        for (method, keyed, summary) in OBJECT_ROUTES {
            let (reads, plural) = (*method == "get", kind.plural());
            let uploaded =
                kind == ObjectKind::Artifact && !matches!(*method, "get" | "patch" | "delete");
            if uploaded {
                continue;
            }
            let own: &'static [_] = match (reads, keyed, kind) {
                (true, false, ObjectKind::Machine) => &[LIMIT, AFTER, LABEL],
                (true, false, _) => &[LIMIT, AFTER],
                _ => &[],
            };
            let who = match (kind, *method) {
                (ObjectKind::User, "patch") => Owner,
                (ObjectKind::User, _) if !reads => Admin,
                _ => Everyone,
            };
            let path = format!("/{plural}{}", if *keyed { "/{key}" } else { "" });
            let summary = summary
                .replace("{all}", plural)
                .replace("{one}", kind.singular());
            add(method, path, Some(kind), who, own, summary);
        }
    }
    for (method, path, who, own, summary) in ROUTES {
        let (path, summary) = ((*path).to_owned(), (*summary).to_owned());
        add(method, path, None, *who, own, summary);
    }
    for resource in Resource::all() {
        let (one, all) = (resource.singular(), resource.plural());
        let own: &'static [_] = match resource {
            Resource::MACHINES => &[WHERE, LABEL, SORT, FIELDS, COUNT, LIMIT, AFTER],
            _ => &[WHERE, SORT, FIELDS, COUNT, LIMIT, AFTER],
        };
        add(
            "get",
            format!("/search/{all}"),
            None,
            Everyone,
            own,
            format!("Search, sort and count {all}"),
        );
        let summary = format!("Wait until the {one} with this key meets a condition");
        add(
            "get",
            format!("/wait/{all}/{{key}}"),
            None,
            Everyone,
            &[FOR, TIMEOUT_SECS],
            summary,
        );
    }
    for (resource, verb) in Verb::all() {
        let all = resource.plural();
        let who = if resource == Resource::Objects(ObjectKind::User) {
            Admin
        } else {
            Everyone
        };
        let summary =
            format!("{verb:?} the {all} that a selector chooses, at most 256 in one call");
        add(
            "post",
            format!("/bulk/{all}/{}", verb.name()),
            None,
            who,
            &[],
            summary,
        );
    }
    for (path, methods) in table.clone() {
        for (method, mut route) in methods
            .into_iter()
            .filter(|(method, _)| has_dry_run(method, &path))
        {
            route.summary = format!("Dry run: {}", route.summary);
            table
                .entry(format!("{DRY_RUN}{path}"))
                .or_default()
                .insert(method, route);
        }
    }
    table
});

/// Whether a request does nothing but propose commands. Uploads and orders to nodes do more.
fn has_dry_run(method: &str, path: &str) -> bool {
    let acts = ["/cluster", "/nodes", "/uploads"]
        .iter()
        .any(|it| path.starts_with(it))
        || (method, path) == ("put", "/artifacts/{key}");
    let reads = method == "get" || path.ends_with("/render") || path.ends_with("/preview");
    !acts && !reads
}

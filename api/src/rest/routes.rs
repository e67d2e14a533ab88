//! The table of routes: what each request does, which parameters it takes, and who may send it.
//! Every request is first checked against this table. A route that is not in it is not served. The
//! OpenAPI description is generated from it.

mod parameters;

pub use parameters::{Form, Parameter};

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_storage::access::Scope::{self, Audit, Backups, Cluster, Leases, Metrics};
use muster_storage::access::Verb::{Admin, Delete, Install, Read, Render, Secrets, Write};
use muster_storage::model::ObjectKind;
use muster_types::resource::Resource;

use super::bulk::Verb;
use crate::access::Needs::{self, Account, Anywhere, Owner, Right};
use parameters::*;

/// The path prefix of the API.
pub const ROOT: &str = "/api/v1";

/// A write below this prefix is a dry run.
pub const DRY_RUN: &str = "/dry-run";

const MACHINES: Scope = Scope::MACHINES;
const ARTIFACTS: Scope = Scope::Objects(ObjectKind::Artifact);
const CONTENT: Scope = Scope::Objects(ObjectKind::Content);

/// A request that the API serves.
#[derive(Clone, Debug)]
pub struct Route {
    /// What it does.
    pub summary: String,
    /// What somebody needs to send it.
    pub needs: Needs,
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

/// Method, path below [`ROOT`], what it needs, own parameters, summary.
type Line = (
    &'static str,
    &'static str,
    Needs,
    &'static [&'static Parameter],
    &'static str,
);

#[rustfmt::skip]
const ROUTES: &[Line] = &[
    ("get", "/cluster", Right(Read, Cluster), &[], "The state of the cluster, as this node sees it"),
    ("post", "/cluster/join-tokens", Right(Admin, Cluster), &[], "Create a token that new nodes need to join"),
    ("delete", "/cluster/join-tokens", Right(Admin, Cluster), &[], "Revoke all join tokens"),
    ("post", "/cluster/transfer", Right(Admin, Cluster), &[], "Hand leadership to another node"),
    ("post", "/cluster/drain", Right(Admin, Cluster), &[], "Prepare a node to be stopped. Default: this node"),
    ("get", "/cluster/upgrade", Right(Read, Cluster), &[TO],
        "Progress of an upgrade: which nodes are left, and why none can be taken down now"),
    ("post", "/cluster/finalize", Right(Admin, Cluster), &[],
        "Switch to the newest schema that all nodes support. Older versions cannot start after that"),
    ("post", "/cluster/replace", Right(Admin, Cluster), &[],
        "Replace a dead node with a node that has joined"),
    ("post", "/cluster/renew-certificates", Right(Admin, Cluster), &[],
        "Renew the key and certificate of a node. Default: all nodes, one after the other"),
    ("post", "/cluster/rotate-keys", Right(Admin, Cluster), &[],
        "Encrypt all secrets with a new key, and delete the older keys"),
    ("get", "/cluster/backup", Right(Secrets, Backups), &[WITH_ARTIFACTS],
        "A backup of the cluster. Its keys are encrypted with the passphrase in Muster-Passphrase"),
    ("get", "/nodes", Right(Read, Cluster), &[LIMIT, AFTER], "List nodes"),
    ("get", "/nodes/{key}", Right(Read, Cluster), &[], "A node by name or id"),
    ("delete", "/nodes/{key}", Right(Admin, Cluster), &[], "Remove a node for good"),
    ("get", "/leases", Right(Read, Leases), &[LIMIT, AFTER], "List leases"),
    ("get", "/leases/{key}", Right(Read, Leases), &[], "A lease by address"),
    ("delete", "/leases/{key}", Right(Delete, Leases), &[], "End a lease"),
    ("get", "/leases/{key}/why", Right(Read, Leases), &[],
        "History of an address, a MAC or a machine: its leases, what DHCP would answer now, and what it refused"),
    ("get", "/events", Anywhere(Read), &[SINCE, KIND, KEY, LIMIT],
        "Follow changes as server-sent events. With `Accept: application/json`: the history as JSON"),
    ("get", "/diagnosis", Right(Read, Cluster), &[PROBE],
        "Problems of the site, with the facts behind them"),
    ("get", "/nodes/{key}/facts", Right(Read, Cluster), &[PROBE],
        "Facts about a node and the host that it runs on"),
    ("get", "/nodes/{key}/metrics", Right(Read, Metrics), &[],
        "Metrics of a node, in the Prometheus text format"),
    ("post", "/nodes/{key}/fail", Right(Admin, Cluster), &[],
        "Make a node fail, for a drill"),
    ("get", "/nodes/{key}/log", Right(Read, Cluster), &[], "The latest log lines of a node"),
    ("post", "/apply", Anywhere(Write), &[], "Write an array of objects: all of them, or none"),
    ("post", "/apply/preview", Anywhere(Write), &[],
        "Say what an apply of these objects would change, with each object before and after. Writes nothing"),
    ("post", "/apply/content", Right(Write, CONTENT), &[], "Install or upgrade content that belongs together: all of it, or none"),
    ("get", "/sets", Anywhere(Read), &[], "List the sets that were applied"),
    ("get", "/sets/{name}", Anywhere(Read), &[], "The objects of a set"),
    ("delete", "/sets/{name}", Anywhere(Write), &[], "Forget a set. Its objects stay as they are"),
    ("post", "/sets/{name}/apply", Anywhere(Write), &[PRUNE, MAX_DELETIONS],
        "Write an array of objects as this set: all of them, or none"),
    ("get", "/watch", Anywhere(Read), &[KINDS, LABEL, WHERE, MACHINE, LIST, SINCE],
        "Follow changes of several kinds or of selected machines, as server-sent events"),
    ("get", "/boot/explain", Right(Read, MACHINES), &[MACHINE, MAC], "What a machine would boot now, and why"),
    ("get", "/machines/{key}/render", Right(Render, MACHINES), &[TEMPLATE, BOOTENV], "Render a template for a machine"),
    ("post", "/machines/{key}/install", Right(Install, MACHINES), &[],
        "Install a machine"),
    ("get", "/machines/{key}/install", Right(Read, MACHINES), &[],
        "The latest install of a machine, and its progress"),
    ("delete", "/machines/{key}/install", Right(Install, MACHINES), &[],
        "Cancel the install of a machine. It boots from its disk"),
    ("put", "/machines/{key}/lock", Right(Write, MACHINES), &[],
        "Lock a machine, so that nobody changes, installs or deletes it"),
    ("delete", "/machines/{key}/lock", Right(Write, MACHINES), &[], "Unlock a machine"),
    ("patch", "/machines/{key}/labels", Right(Write, MACHINES), &[],
        "Set labels of a machine. A value of null removes the label"),
    ("get", "/machines/{key}/report", Right(Read, MACHINES), &[], "The last report that a machine sent, for example why its install failed"),
    ("get", "/machines/{key}/timeline", Right(Read, MACHINES), &[],
        "The timeline of a machine: what nodes recorded of its latest boots"),
    ("post", "/machines/{key}/render", Right(Render, MACHINES), &[TEMPLATE, BOOTENV],
        "Render other contents of a template for a machine, without a write"),
    ("get", "/machines/{key}/params", Right(Read, MACHINES), &[],
        "The params of a machine, each with its value and where that is set"),
    ("post", "/users/{name}/tokens", Owner(Admin), &[], "Create a token for a user"),
    ("delete", "/users/{name}/tokens", Owner(Admin), &[], "Revoke all tokens of a user"),
    ("put", "/users/{name}/password", Owner(Write), &[], "Set the password of a user"),
    ("get", "/users/{name}/can", Owner(Read), &[VERB, SCOPE, THING, FIELD], "Whether a user may do something"),
    ("get", "/whoami", Account, &[], "Who sends this request, and with which rights"),
    ("get", "/tokens", Account, &[USER, LIMIT, AFTER], "List your tokens, and those of the users that you may read"),
    ("delete", "/tokens/{id}", Account, &[], "Revoke a token"),
    ("get", "/audit", Right(Read, Audit), &[ACTOR, KIND, KEY, ACTION, OUTCOME, FROM, UNTIL, ORDER, LIMIT, AFTER],
        "List entries of the audit record"),
    ("get", "/audit/verify", Right(Read, Audit), &[HEAD], "Check that the journal has no gap and no changed entry"),
    ("get", "/leases/{key}/at", Right(Read, Leases), &[TIME], "Who had an address at a time"),
    ("get", "/machines/{key}/secrets", Right(Secrets, MACHINES), &[PARAM], "The values of a machine's secure params"),
    ("put", "/artifacts/{key}", Right(Write, ARTIFACTS), &[SHA256], "Upload a file"),
    ("options", "/uploads", Right(Write, ARTIFACTS), &[],
        "The supported parts of tus.io, the protocol for resumable uploads"),
    ("post", "/uploads", Right(Write, ARTIFACTS), &[],
        "Begin an upload. Headers: Upload-Length, and Upload-Metadata with path and sha256"),
    ("post", "/uploads/announce", Right(Write, ARTIFACTS), &[],
        "Announce files to upload. Their uploads continue even if the token expires"),
    ("head", "/uploads/{id}", Right(Write, ARTIFACTS), &[], "Progress of an upload, in the header Upload-Offset"),
    ("patch", "/uploads/{id}", Right(Write, ARTIFACTS), &[],
        "Send bytes of an upload, starting at Upload-Offset. The last byte turns it into an artifact"),
    ("delete", "/uploads/{id}", Right(Write, ARTIFACTS), &[], "Abort an upload"),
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

/// The routes to the past of every object: method, first word of the path, summary.
const HISTORY_ROUTES: &[(&str, &str, &str)] = &[
    (
        "get",
        "history",
        "List the versions of the {one} with this key",
    ),
    (
        "post",
        "revert",
        "Write an earlier version of the {one} with this key",
    ),
    (
        "post",
        "undelete",
        "Create the deleted {one} with this key again",
    ),
];

/// Routes by path and method, spelled as in OpenAPI.
pub type Table = BTreeMap<String, BTreeMap<&'static str, Route>>;

/// All routes below [`ROOT`].
pub static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table::new();
    let mut add = |method, path: String, object: Option<ObjectKind>, needs, own, summary| {
        // A write accepts the parameters for reads too: it always has.
        let common: &'static [_] = match method {
            "get" => &[CONSISTENCY, MIN_REVISION],
            _ => &[FORCE, CONSISTENCY, MIN_REVISION],
        };
        let of_one = ["/{key}", "/install", "/lock", "/labels", "/password"];
        let route = Route {
            summary,
            needs,
            conditional: method == "get"
                || !path.starts_with("/undelete")
                    && path.contains('{')
                    && of_one.iter().any(|end| path.ends_with(end)),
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
            let needs = match (kind, *method) {
                (ObjectKind::User, "patch") => Owner(Write),
                (_, "get") => Right(Read, kind.into()),
                (_, "delete") => Right(Delete, kind.into()),
                _ => Right(Write, kind.into()),
            };
            let path = format!("/{plural}{}", if *keyed { "/{key}" } else { "" });
            let summary = summary
                .replace("{all}", plural)
                .replace("{one}", kind.singular());
            add(method, path, Some(kind), needs, own, summary);
        }
        for (method, word, summary) in HISTORY_ROUTES {
            let (verb, own): (_, &'static [_]) = if *method == "get" {
                (Read, &[LIMIT, AFTER])
            } else {
                (Write, &[])
            };
            let (path, summary) = (
                format!("/{word}/{}/{{key}}", kind.plural()),
                summary.replace("{one}", kind.singular()),
            );
            add(method, path, None, Right(verb, kind.into()), own, summary);
        }
    }
    for (method, path, needs, own, summary) in ROUTES {
        let (path, summary) = ((*path).to_owned(), (*summary).to_owned());
        add(method, path, None, *needs, own, summary);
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
            Right(Read, resource.scope()),
            own,
            format!("Search, sort and count {all}"),
        );
        let summary = format!("Wait until the {one} with this key meets a condition");
        add(
            "get",
            format!("/wait/{all}/{{key}}"),
            None,
            Right(Read, resource.scope()),
            &[FOR, TIMEOUT_SECS],
            summary,
        );
    }
    for (resource, verb) in Verb::all() {
        let all = resource.plural();
        let needs = match verb {
            Verb::Patch | Verb::Label => Right(Write, resource.scope()),
            Verb::Delete => Right(Delete, resource.scope()),
            Verb::Install => Right(Install, resource.scope()),
        };
        let summary =
            format!("{verb:?} the {all} that a selector chooses, at most 256 in one call");
        add(
            "post",
            format!("/bulk/{all}/{}", verb.name()),
            None,
            needs,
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

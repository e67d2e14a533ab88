//! What each route is called, what it takes and what it answers. A test fails for a route that is missing here.

use muster_types::resource::Resource;
use serde_json::json;

use super::kinds::name;
use super::requests::Body;
use super::responses::Content;
use crate::node::Failure;
use crate::rest::accounts::{sign_on, tokens, users};
use crate::rest::apply::content;
use crate::rest::bulk::Verb;
use crate::rest::files::{announced, uploads};
use crate::rest::machines::{boot, installs};
use crate::rest::routes::DRY_RUN;
use crate::rest::{cluster, history};

const PLAIN: Content = Content::Text("text/plain");
const UPLOAD_PROGRESS: &[&str] = &["Tus-Resumable", "Upload-Offset", "Upload-Expires"];

/// What the document says about a route, besides what the table of routes has.
pub struct Operation {
    pub id: String,
    pub method: &'static str,
    /// Without the prefix of a dry run.
    pub path: &'static str,
    pub body: Option<Body>,
    /// The headers that only this request has.
    pub request_headers: &'static [&'static str],
    /// The statuses of success.
    pub statuses: &'static [u16],
    pub content: Content,
    /// The headers that only this answer has.
    pub answer_headers: &'static [&'static str],
    /// The statuses of problems, besides those that follow from the route.
    pub refusals: &'static [u16],
}

impl Operation {
    fn new(method: &'static str, path: &'static str, id: &str) -> Self {
        Self {
            id: id.to_owned(),
            method,
            path,
            body: None,
            request_headers: &[],
            statuses: &[204],
            content: Content::Nothing,
            answer_headers: &[],
            refusals: &[],
        }
    }

    fn takes(self, body: Body) -> Self {
        Self {
            body: Some(body),
            ..self
        }
    }

    fn sends(self, content: Content) -> Self {
        Self { content, ..self }.statuses(&[200])
    }

    fn gives(self, schema: &str) -> Self {
        self.sends(Content::Schema(schema.to_owned()))
    }

    fn statuses(self, statuses: &'static [u16]) -> Self {
        Self { statuses, ..self }
    }

    fn headers(self, request_headers: &'static [&str], answer_headers: &'static [&str]) -> Self {
        Self {
            request_headers,
            answer_headers,
            ..self
        }
    }

    fn refuses(self, refusals: &'static [u16]) -> Self {
        Self { refusals, ..self }
    }

    /// The group in which it is listed.
    pub fn tag(&self) -> &'static str {
        match subject(self.path) {
            "apply" => "sets",
            "boot" => "machines",
            "diagnosis" => "cluster",
            "watch" => "events",
            "whoami" => "tokens",
            other => other,
        }
    }

    pub fn writes(&self) -> bool {
        !matches!(self.method, "get" | "head" | "options")
    }

    /// Whether `If-Match` has an effect, on a route that allows it.
    pub fn has_conditions(&self) -> bool {
        self.writes() || self.answer_headers.contains(&"ETag")
    }
}

/// The word of a path that says what it is about.
fn subject(path: &str) -> &str {
    path.split('/')
        .find(|it| {
            !matches!(
                *it,
                "" | "search" | "wait" | "bulk" | "history" | "revert" | "undelete"
            )
        })
        .unwrap_or_default()
}

pub fn resource(path: &str) -> Option<Resource> {
    Resource::all().find(|it| it.plural() == subject(path))
}

/// Describes a route of the table.
pub fn describe(method: &'static str, path: &'static str) -> Option<Operation> {
    let Some(real) = path.strip_prefix(DRY_RUN) else {
        return special(method, path).or_else(|| of_resource(method, path));
    };
    let mut operation = describe(method, real)?;
    operation.id.insert_str(0, "dry_run_");
    Some(match operation.body {
        Some(Body::Bundle | Body::Bulk(..)) => operation,
        _ if real == "/apply/content" => operation,
        _ => operation.gives("DryRun").headers(&[], &[]),
    })
}

/// The routes outside the table, with their summaries.
#[rustfmt::skip]
pub fn outside() -> [(&'static str, Operation); 9] {
    let get = |path, id| Operation::new("get", path, id).refuses(&[503]);
    let post = |path, id| Operation::new("post", path, id).refuses(&[400, 401, 403, 409, 413, 422, 503, 504]);
    [
        ("Whether the process is alive", get("/healthz", "get_health").gives("Health").refuses(&[])),
        ("Whether this node serves and reaches a quorum", get("/readyz", "get_readiness").gives("Health")),
        ("Metrics of this node, for Prometheus", get("/metrics", "get_metrics").sends(PLAIN).refuses(&[401, 403, 429, 503])),
        ("The certificate of the cluster's authority",
            get("/ca.pem", "get_authority").sends(Content::Text("application/x-pem-file"))),
        ("The providers with which people can sign on",
            get("/sign-on", "list_sign_on_offers").gives("SignOnOffers").refuses(&[409, 503])),
        ("Exchange the ID token of a provider for a session",
            post("/sign-on", "sign_on").gives("Session").statuses(&[201])
                .takes(Body::of::<sign_on::SignOn>("SignOn", json!({"id_token": "HEADER.CLAIMS.SIGNATURE"})))),
        ("For providers: end the sessions that a logout token names",
            post("/sign-on/logout", "sign_off").takes(Body::Logout).statuses(&[200])),
        ("This document", get("/openapi.json", "get_openapi").gives("Document")),
        ("A page to browse and try the API", get("/docs", "get_docs").sends(Content::Text("text/html"))),
    ]
}

/// The routes that all resources have.
fn of_resource(method: &'static str, path: &'static str) -> Option<Operation> {
    let resource = resource(path)?;
    let of_one =
        |verb: &str| Operation::new(method, path, &format!("{verb}_{}", resource.singular()));
    let of_all =
        |verb: &str| Operation::new(method, path, &format!("{verb}_{}", resource.plural()));
    let item = |verb| {
        of_one(verb)
            .gives(&name(resource, ""))
            .headers(&[], &["ETag"])
    };
    let parts: Vec<&str> = path.split('/').skip(1).collect();
    Some(match (method, parts.as_slice(), resource) {
        ("get", [_], _) => of_all("list").gives(&name(resource, "Page")),
        ("get", ["search", _], _) => of_all("search").gives(&name(resource, "Matches")),
        ("get", ["wait", _, "{key}"], _) => of_one("wait_for")
            .gives(&name(resource, "Awaited"))
            .refuses(&[409]),
        ("get", [_, "{key}"], Resource::Nodes) => item("get").headers(&[], &[]),
        ("get", [_, "{key}"], _) => item("get").statuses(&[200, 304]),
        ("delete", [_, "{key}"], _) => of_one("delete"),
        ("post", [_], Resource::Objects(kind)) => {
            item("create").takes(Body::Object(kind)).statuses(&[201])
        }
        ("put", [_, "{key}"], Resource::Objects(kind)) => {
            item("put").takes(Body::Object(kind)).statuses(&[200, 201])
        }
        ("patch", [_, "{key}"], Resource::Objects(kind)) => item("patch").takes(Body::Patch(kind)),
        ("get", ["history", ..], _) => of_one("get_history_of").gives("History").refuses(&[409]),
        ("post", ["revert", ..], _) => item("revert")
            .takes(Body::of::<history::Revert>("Revert", json!({"to": 4352})))
            .refuses(&[410]),
        ("post", ["undelete", ..], _) => item("undelete")
            .takes(Body::of::<history::Undelete>("Undelete", json!({})))
            .statuses(&[201])
            .refuses(&[410]),
        ("post", ["bulk", _, word], _) => {
            let (_, verb) = Verb::all().find(|(_, verb)| verb.name() == *word)?;
            of_all(&format!("bulk_{word}"))
                .takes(Body::Bulk(resource, verb))
                .gives("BulkResult")
        }
        _ => return None,
    })
}

#[rustfmt::skip]
fn special(method: &'static str, path: &'static str) -> Option<Operation> {
    let call = |id| Operation::new(method, path, id);
    let of_node = |id| call(id).takes(Body::of::<cluster::Which>("NodeChoice", json!({"node": "n1"}))).refuses(&[404]);
    let apply = |id| call(id).takes(Body::Bundle).gives("Applied").refuses(&[403, 412, 423]);
    let stream = |id, content| call(id).sends(content).headers(&["Last-Event-ID"], &[]);
    Some(match (method, path) {
        ("get", "/cluster") => call("get_cluster").gives("Cluster"),
        ("post", "/cluster/join-tokens") => call("create_join_token").gives("JoinToken").statuses(&[201])
            .takes(Body::of::<cluster::NewJoinToken>("NewJoinToken", json!({"ttl_secs": 3600}))),
        ("delete", "/cluster/join-tokens") => call("revoke_join_tokens"),
        ("post", "/cluster/transfer") => of_node("transfer_leadership"),
        ("post", "/cluster/drain") => of_node("drain_node"),
        ("post", "/cluster/renew-certificates") => of_node("renew_certificates"),
        ("get", "/cluster/upgrade") => call("get_upgrade").gives("Upgrade"),
        ("post", "/cluster/finalize") => call("finalize_upgrade").gives("Finalized")
            .takes(Body::of::<cluster::Nothing>("Nothing", json!({}))),
        ("post", "/cluster/replace") => call("replace_node").refuses(&[404])
            .takes(Body::of::<cluster::Replacement>("Replacement", json!({"dead": "n3", "new": "n4"}))),
        ("post", "/cluster/rotate-keys") => call("rotate_keys").gives("Rotation"),
        ("get", "/cluster/backup") => call("get_backup").sends(Content::File("application/x-tar"))
            .headers(&["Muster-Passphrase"], &["Content-Disposition"]).refuses(&[422]),
        ("get", "/diagnosis") => call("diagnose").gives("Diagnosis"),

        ("get", "/nodes/{key}/facts") => call("get_node_facts").gives("NodeFacts").refuses(&[409, 504]),
        ("get", "/nodes/{key}/metrics") => call("get_node_metrics").sends(PLAIN).refuses(&[409, 504]),
        ("get", "/nodes/{key}/log") => call("get_node_log").gives("NodeLog").refuses(&[409, 504]),
        ("post", "/nodes/{key}/fail") => call("fail_node")
            .takes(Body::of::<Failure>("Failure", json!({"failure": "pause", "millis": 500}))),
        ("get", "/leases/{key}/why") => call("explain_lease").gives("LeaseStory"),
        ("get", "/leases/{key}/at") => call("get_past_lease").gives("PastAddress").refuses(&[409, 410]),

        ("get", "/events") => stream("get_events", Content::StreamOrHistory).refuses(&[410]),
        ("get", "/watch") => stream("watch", Content::Stream).refuses(&[404, 409, 410]),

        ("post", "/apply") => apply("apply"),
        ("post", "/apply/preview") => apply("preview_apply"),
        ("post", "/sets/{name}/apply") => apply("apply_set"),
        ("post", "/apply/content") => call("install_content").gives("ContentResult").refuses(&[412, 423])
            .takes(Body::of::<content::Order>("ContentOrder", json!({"content": [{"name": "ours", "version": "1.0.0"}]}))),
        ("get", "/sets") => call("list_sets").gives("SetSummaryPage"),
        ("get", "/sets/{name}") => call("get_set").gives("SetMembers").refuses(&[422]),
        ("delete", "/sets/{name}") => call("forget_set"),

        ("get", "/boot/explain") => call("explain_boot").gives("BootPlan").refuses(&[404]),
        ("get", "/machines/{key}/render") => call("render_template").sends(PLAIN).refuses(&[422]),
        ("post", "/machines/{key}/render") => call("render_draft").sends(PLAIN)
            .takes(Body::of::<boot::Contents>("DraftContents", json!({"contents": "{{ machine.name }}"}))),
        ("post", "/machines/{key}/install") => call("install_machine").gives("Install").statuses(&[201])
            .takes(Body::of::<installs::Order>("InstallOrder", json!({"bootenv": "debian"}))),
        ("get", "/machines/{key}/install") => call("get_install").gives("Install"),
        ("delete", "/machines/{key}/install") => call("cancel_install"),
        ("put", "/machines/{key}/lock") => call("lock_machine").gives("CurrentLock")
            .takes(Body::of::<installs::Why>("NewLock", json!({"reason": "Runs the database"}))),
        ("delete", "/machines/{key}/lock") => call("unlock_machine"),
        ("patch", "/machines/{key}/labels") => call("label_machine")
            .takes(Body::of::<installs::LabelChanges>("LabelChanges", json!({"rack": "r2", "owner": null}))),
        ("get", "/machines/{key}/report") => call("get_report").gives("LastReport"),
        ("get", "/machines/{key}/timeline") => call("get_timeline").gives("BootStepPage"),
        ("get", "/machines/{key}/params") => call("get_machine_params").gives("EffectiveParamPage"),
        ("get", "/machines/{key}/secrets") => call("get_machine_secrets").gives("SecretPage"),

        ("post", "/users/{name}/tokens") => call("create_token").gives("Token").statuses(&[201])
            .takes(Body::of::<tokens::NewToken>("NewToken", json!({"ttl_secs": 3600}))),
        ("delete", "/users/{name}/tokens") => call("revoke_tokens"),
        ("get", "/tokens") => call("list_tokens").gives("TokenInfoPage").refuses(&[404]),
        ("delete", "/tokens/{id}") => call("revoke_token"),
        ("get", "/whoami") => call("whoami").gives("Account"),
        ("get", "/users/{name}/can") => call("check_right").gives("Decision"),
        ("get", "/audit") => call("list_audit").gives("AuditPage").refuses(&[409]),
        ("get", "/audit/verify") => call("verify_audit").gives("Verification").refuses(&[409]),
        ("put", "/users/{name}/password") => call("set_password")
            .takes(Body::of::<users::NewPassword>("NewPassword", json!({"password": "correct horse battery"}))),

        ("put", "/artifacts/{key}") => call("upload_artifact").takes(Body::Bytes("application/octet-stream"))
            .gives("Artifact").statuses(&[200, 201]).headers(&[], &["ETag"]).refuses(&[507]),
        ("options", "/uploads") => call("get_upload_capabilities")
            .headers(&[], &["Tus-Resumable", "Tus-Version", "Tus-Extension", "Tus-Max-Size"]),
        ("post", "/uploads") => call("begin_upload").statuses(&[201]).refuses(&[413, 507])
            .headers(&["Tus-Resumable", "Upload-Length", "Upload-Metadata"], UPLOAD_PROGRESS),
        ("post", "/uploads/announce") => call("announce_uploads").refuses(&[507])
            .takes(Body::of::<announced::Announced>("Announcement", json!({"files": [{"path": "a.img", "size": 6}]}))),
        ("head", "/uploads/{id}") => call("get_upload").statuses(&[200])
            .headers(&["Tus-Resumable"], &["Tus-Resumable", "Upload-Offset", "Upload-Length", "Upload-Expires"]),
        ("patch", "/uploads/{id}") => call("continue_upload").takes(Body::Bytes(uploads::MEDIA_TYPE))
            .headers(&["Tus-Resumable", "Upload-Offset"], UPLOAD_PROGRESS).refuses(&[507]),
        ("delete", "/uploads/{id}") => call("abort_upload").headers(&["Tus-Resumable"], &["Tus-Resumable"]),
        _ => return None,
    })
}

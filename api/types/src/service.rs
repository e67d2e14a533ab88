//! What a node serves outside `/api/v1`: health, metrics, and what a client needs before it signs in.

use muster_model::access::{Scope, Verb};
use schemars::json_schema;

use crate::endpoint::Media::Text;
use crate::endpoint::Needs::{Nothing, Permission};
use crate::endpoint::{Endpoint, get};
use crate::values::Raw;

endpoints! {
    /// Whether the process is alive.
    pub const GET_HEALTH: Endpoint<Health> = get("/healthz", Nothing).at_root();
    /// Whether this node serves, reaches a quorum and is healthy.
    pub const GET_READINESS: Endpoint<Health> = get("/readyz", Nothing).at_root().refuses(&[503]);
    /// Metrics of this node, for Prometheus.
    pub const GET_METRICS: Endpoint<Raw> =
        get("/metrics", Permission(Verb::Read, Scope::Metrics)).at_root().sends(Text("text/plain")).refuses(&[401, 403, 429, 503]);
    /// The certificate of the cluster's authority.
    pub const GET_AUTHORITY: Endpoint<Raw> =
        get("/ca.pem", Nothing).at_root().sends(Text("application/x-pem-file")).refuses(&[503]);
    /// This document.
    pub const GET_OPENAPI: Endpoint<Document> = get("/openapi.json", Nothing).at_root().refuses(&[503]);
    /// A page to browse and try the API.
    pub const GET_DOCS: Endpoint<Raw> = get("/docs", Nothing).at_root().sends(Text("text/html")).refuses(&[503]);
}

words! {
    /// What a probe has checked.
    pub enum Checked { Alive = "alive", Ready = "ready" }
}

answers! {
    /// The node answers.
    pub struct Health {
        /// What was checked.
        pub status: Checked,
        /// Why the node does not take part in the cluster.
        pub fault?: Option<String> = "the disk is full",
        /// Why `/readyz` would fail. A browser logs each failed request, so a page asks here.
        pub not_ready?: Option<String> = "this node cannot reach a quorum",
        /// True if it is draining, but still takes reads and writes.
        pub only_draining?: bool,
        /// True if it cannot reach a quorum, and knows no more exact cause.
        pub no_quorum?: bool,
    }
}

/// An OpenAPI document.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Document(pub serde_json::Value);

schema!(Document, "Document", inline: false, json_schema!({"type": "object", "description": "An OpenAPI document."}));

//! What all orders to the cluster share: they need `admin` on it, and the audit record names who gave them.

use muster_raft::Author;
use muster_storage::NodeId;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::journal::Act;
use muster_types::Problem;

use crate::access::Sender;
use crate::{App, audit};

/// Checks that the sender may still give orders. An order that changes the state is proposed with the result.
pub fn authorize(app: &App, sender: &Sender) -> Result<Author, Problem> {
    let now = app.cluster.now();
    app.cluster.read(|state| {
        let permissions = sender.permissions_now(state, now)?;
        permissions.require(Verb::Admin, &AccessTarget::all(Scope::Cluster))?;
        Ok(Author {
            actor: sender.actor.clone(),
            origin: Some(Box::new(sender.origin.clone())),
        })
    })
}

/// Checks and records an order that changes no row. This comes first, because the order may stop this node.
pub async fn record(
    app: &App,
    sender: &Sender,
    node: Option<NodeId>,
    order: &str,
) -> Result<(), Problem> {
    authorize(app, sender)?;
    let act = match node {
        Some(node) => on_node(app, sender, "ordered", node),
        None => sender.act("ordered", "cluster", ""),
    };
    audit::record(
        app,
        Act {
            detail: order.to_owned(),
            ..act
        },
    )
    .await
}

/// An act on a node. It has the name of the node, also if the request had its id.
pub fn on_node(app: &App, sender: &Sender, action: &str, node: NodeId) -> Act {
    let name = app
        .cluster
        .read(|state| Some(state.member(node)?.name.clone()));
    sender.act(action, "node", &name.unwrap_or_else(|| node.to_string()))
}

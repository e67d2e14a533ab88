//! `muster cluster`.

use std::time::Duration;

use clap::Subcommand;
use muster_client::{Call, Payload};
use reqwest::Method;
use serde_json::{Value, json};

use super::drill::DrillCommand;
use super::duration::duration;
use super::output::table;
use super::upgrade::UpgradeCommand;
use super::{Context, Error, upgrade};

/// `muster cluster`.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the nodes, the leader, and whether there is a quorum.
    ///
    /// The command exits with 5 if there is no quorum.
    Status,
    /// Print a token that lets new nodes join.
    ///
    /// Any number of nodes can use it until it expires.
    JoinToken {
        /// Make the token valid for this long.
        #[arg(long, value_name = "TIME", default_value = "24h", value_parser = duration)]
        ttl: Duration,
        /// Revoke all existing join tokens instead of making one.
        #[arg(long)]
        revoke: bool,
    },
    /// Remove a node from the cluster for good, whether it is live or not.
    Remove {
        /// Name or id of the node.
        node: String,
    },
    /// Replace a node that no longer answers with a node that has joined.
    ///
    /// The command waits until the new node votes, then removes the dead one for good. You can
    /// repeat it at any time.
    Replace {
        /// Name or id of the dead node.
        dead: String,
        /// Name or id of the new node.
        new: String,
    },
    /// Transfer leadership to another node.
    Transfer {
        /// Name or id of the new leader [default: any other node].
        node: Option<String>,
    },
    /// Give one node or all nodes a new key and certificate.
    RenewCertificates {
        /// Name or id of the node [default: all nodes, one after the other].
        node: Option<String>,
    },
    /// Seal all secrets with a new key, and delete the older keys.
    ///
    /// The command is refused while a machine is being installed, because that machine's token
    /// would become invalid.
    RotateKeys,
    /// Prepare a node for a stop: it hands over leadership and takes no new work.
    ///
    /// The node still does what no other node can do, and finishes its running transfers.
    Drain {
        /// Name or id of the node.
        node: String,
        /// Wait for running transfers to finish, but not longer than this.
        #[arg(long, value_name = "TIME", default_value = "0s", value_parser = duration)]
        wait: Duration,
    },
    /// Upgrade to another version, one node at a time.
    #[command(subcommand)]
    Upgrade(UpgradeCommand),
    /// Finish an upgrade. Older versions cannot be started again afterwards.
    ///
    /// From then on the cluster writes data that older versions do not know. The command is refused
    /// while a node is not live, or runs a version that does not know this data.
    Finalize,
    /// Make a node fail on purpose, and measure how clients are affected.
    #[command(subcommand)]
    Drill(DrillCommand),
}

pub async fn run(context: &Context, command: ClusterCommand) -> Result<(), Error> {
    let post = |path: &str, body: Value| {
        Call::new(Method::POST, &["cluster", path]).payload(Payload::Json(body))
    };
    match command {
        ClusterCommand::Status => status(context).await,
        ClusterCommand::JoinToken { revoke: true, .. } => {
            let call = Call::new(Method::DELETE, &["cluster", "join-tokens"]);
            context.client.send(call).await?;
            context.printer.done("all join tokens are revoked")
        }
        ClusterCommand::JoinToken { ttl, revoke: false } => {
            let body = json!({"ttl_secs": ttl.as_secs()});
            let answer = context.client.json(post("join-tokens", body)).await?;
            let token = answer
                .get("token")
                .and_then(Value::as_str)
                .unwrap_or_default();
            context.printer.text(&format!("{token}\n"))
        }
        ClusterCommand::Remove { node } => {
            context
                .client
                .send(Call::new(Method::DELETE, &["nodes", &node]))
                .await?;
            context.printer.done(&format!("node {node} is removed"))
        }
        ClusterCommand::Replace { dead, new } => {
            context
                .client
                .send(post("replace", json!({"dead": dead, "new": new})))
                .await?;
            context
                .printer
                .done(&format!("node {new} has replaced node {dead}"))
        }
        ClusterCommand::Transfer { node } => {
            context
                .client
                .send(post("transfer", json!({"node": node})))
                .await?;
            context.printer.done("leadership is handed over")
        }
        ClusterCommand::RenewCertificates { node } => {
            context
                .client
                .send(post("renew-certificates", json!({"node": node})))
                .await?;
            context.printer.done(&match node {
                Some(node) => format!("node {node} has a new certificate"),
                None => "all nodes have new certificates".to_owned(),
            })
        }
        ClusterCommand::RotateKeys => {
            let answer = context.client.json(post("rotate-keys", json!({}))).await?;
            context.printer.object(&answer)
        }
        ClusterCommand::Drill(_) => Err(Error::Usage("drills are run elsewhere".to_owned())),
        ClusterCommand::Drain { node, wait } => {
            upgrade::drain(context, &node, wait).await?;
            context
                .printer
                .done(&format!("node {node} is drained; you can stop it now"))
        }
        ClusterCommand::Upgrade(command) => upgrade::run(context, command).await,
        ClusterCommand::Finalize => upgrade::finalize(context).await,
    }
}

async fn status(context: &Context) -> Result<(), Error> {
    let status = context
        .client
        .json(Call::new(Method::GET, &["cluster"]))
        .await?;
    if context.printer.for_programs() {
        context.printer.object(&status)?;
    } else {
        context.printer.text(&for_people(&status))?;
    }
    match status.get("quorum") {
        Some(Value::Bool(true)) => Ok(()),
        _ => Err(Error::NoQuorum),
    }
}

fn for_people(status: &Value) -> String {
    let nodes = status
        .get("nodes")
        .and_then(Value::as_array)
        .map_or(&[][..], Vec::as_slice);
    let leader = nodes
        .iter()
        .find(|node| node.get("id") == status.get("leader"));
    let leader = leader
        .and_then(|node| node.get("name"))
        .and_then(Value::as_str);
    let text = |name: &str| {
        status
            .get(name)
            .map(ToString::to_string)
            .unwrap_or_default()
    };
    let columns = [
        "id",
        "name",
        "address",
        "role",
        "live",
        "draining",
        "revision",
        "lag",
        "last_contact_ms",
        "version",
        "fault",
    ];
    let minority = match status.get("minority_since").and_then(Value::as_str) {
        Some(since) => format!(
            "\nminority mode since {since}: this node grants no new leases and writes nothing, but confirms \
             existing leases"
        ),
        None => String::new(),
    };
    format!(
        "cluster {}  leader {}  revision {}  quorum {}{minority}\n\n{}",
        text("cluster_id").trim_matches('"'),
        leader.unwrap_or("none"),
        text("revision"),
        if status.get("quorum") == Some(&Value::Bool(true)) {
            "yes"
        } else {
            "no"
        },
        table(nodes, &columns),
    )
}

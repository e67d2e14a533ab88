//! `muster cluster`.

use std::time::Duration;

use clap::Subcommand;
use muster_client::{ApiCall, Payload};
use muster_types::cluster::{
    CONFIRM_NODE_OFF, CORRECT_TIME, CREATE_JOIN_TOKEN, ClusterAnswer, ClusterNode, END_DRAIN,
    GET_CLUSTER, GET_OUTAGE, NewJoinToken, NodeChoice, Nothing, OutageQuery, RENEW_CERTIFICATES,
    REPLACE_NODE, REVOKE_JOIN_TOKENS, ROTATE_KEYS, RemovedNode, Replacement, Room,
    TRANSFER_LEADERSHIP, VirtualIp,
};
use serde_json::json;

use super::ca_rotation::{self, RotateCa};
use super::drill::DrillCommand;
use super::duration::duration;
use super::output::{aligned, table};
use super::pending::{self, PendingVerb};
use super::upgrade::UpgradeCommand;
use super::{CliError, Context, requests, upgrade};
use crate::resource::node_removal;

/// `muster cluster`.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the nodes, the leader, and whether there is a quorum.
    ///
    /// The command exits with 5 if there is no quorum.
    Status,
    /// Show what the site would lack if these nodes were gone: a quorum, files or networks.
    ///
    /// Nodes that are draining or not healthy count as gone too. The command exits with 1 if the
    /// site would lack something.
    WhatIf {
        /// Names or ids of the nodes.
        #[arg(required = true)]
        nodes: Vec<String>,
    },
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
    ///
    /// If a live node has the last copy of an artifact or a journal file, the command waits until
    /// another node has copied it. For a dead node, it names the files that are lost.
    Remove {
        /// Name or id of the node.
        node: String,
        /// Wait at most this long until other nodes have copied the files that only this node has.
        #[arg(long, value_name = "TIME", default_value = "1h", value_parser = duration)]
        wait: Duration,
    },
    /// Replace a node that no longer answers with a node that has joined.
    ///
    /// The command waits until the new node votes, then removes the dead one for good. You can
    /// repeat it at any time. It is refused if the dead node has the last copy of a file.
    Replace {
        /// Name or id of the dead node.
        dead: String,
        /// Name or id of the new node.
        new: String,
    },
    /// Confirm that a removed node is powered off for good, or that its data is deleted.
    ///
    /// With the setting `reservations_without_quorum`, a removed node could go on serving the
    /// reservations that it knows. Until you confirm, the addresses of changed reservations stay blocked.
    ConfirmOff {
        /// Name or id that the node had.
        node: String,
    },
    /// Transfer leadership to another node.
    ///
    /// If only the link between two rooms is down, run this on the witness to choose the room that works.
    Transfer {
        /// Name or id of the new leader [default: any other node].
        node: Option<String>,
    },
    /// Give one node or all nodes a new key and certificate.
    RenewCertificates {
        /// Name or id of the node [default: all nodes, one after the other].
        node: Option<String>,
    },
    /// Replace the keyring, encrypt all secrets with a new key, and delete the older keys.
    ///
    /// The tokens of all machines become invalid. So the command is refused while a machine is being
    /// installed, or has not booted its new OS with the agent. `rotate-ca` does all this too.
    RotateKeys {
        /// Go on although machines still need their tokens. They must be installed again.
        #[arg(long)]
        force: bool,
    },
    /// Replace all keys and the CA of the cluster, without an outage.
    ///
    /// After a disk is lost, remove its node, change the passphrase of backups, and run this command.
    /// It first lists what stands in its way. It adds a new key and a new CA, and waits until all
    /// nodes and agents have them. Then it encrypts all secrets again, and drops the old keys and the
    /// old CA. If it stops before that, run it again. Afterwards other people log in again, and join
    /// tokens are revoked.
    RotateCa(RotateCa),
    /// Prepare a node for a stop: it hands over leadership and takes no new work.
    ///
    /// The node still does what no other node can do, and finishes its running transfers.
    Drain {
        /// Name or id of the node.
        node: String,
        /// Wait for running transfers to finish, but not longer than this.
        #[arg(long, value_name = "TIME", default_value = "0s", value_parser = duration)]
        wait: Duration,
        /// End the drain: the node takes work again, without a restart.
        #[arg(long, conflicts_with = "wait")]
        end: bool,
    },
    /// Upgrade to another version, one node at a time.
    #[command(subcommand)]
    Upgrade(UpgradeCommand),
    /// Finish an upgrade. Older versions cannot be started again afterwards.
    ///
    /// From then on the cluster writes data that older versions do not know. The command is refused
    /// while a node is not live, or runs a version that does not know this data.
    Finalize,
    /// Set the cluster's time to that of the nodes' clocks, after the clocks were wrong.
    ///
    /// Set the clocks first. Leases and tokens keep the time that they have left.
    CorrectTime,
    /// Let a cluster that was restored or recovered power machines on and off, and apply rules again.
    ///
    /// First make sure that no node of the old cluster is running. Zones that publish then remove the names that the
    /// cluster lacks from your DNS server; those of DHCP clients stay until one lease time after the restore.
    Resume,
    /// List, confirm or cancel the work that waits after a restore or a recovery.
    #[command(subcommand)]
    Pending(PendingVerb),
    /// Make a node fail on purpose, and measure how clients are affected.
    #[command(subcommand)]
    Drill(DrillCommand),
}

pub async fn run(context: &Context, command: ClusterCommand) -> Result<(), CliError> {
    let Context {
        client, printer, ..
    } = context;
    match command {
        ClusterCommand::Status => status(context).await,
        ClusterCommand::WhatIf { nodes } => what_if(context, &nodes).await,
        ClusterCommand::JoinToken { revoke: true, .. } => {
            client.send(ApiCall::to(&REVOKE_JOIN_TOKENS, &[])).await?;
            printer.done("all join tokens are revoked")
        }
        ClusterCommand::JoinToken { ttl, revoke: false } => {
            let ttl_secs = ttl.as_secs();
            let call = ApiCall::to(&CREATE_JOIN_TOKEN, &[]).body(&NewJoinToken { ttl_secs });
            printer.text(&format!("{}\n", client.ask(call).await?.token))
        }
        ClusterCommand::Remove { node, wait } => node_removal::remove(context, &node, wait).await,
        ClusterCommand::Replace { dead, new } => {
            let done = format!("node {new} has replaced node {dead}");
            let call = ApiCall::to(&REPLACE_NODE, &[]).body(&Replacement { dead, new });
            client.send(call).await?;
            node_removal::remind_of_confirmation(context).await;
            printer.done(&done)
        }
        ClusterCommand::ConfirmOff { node } => {
            let done = format!("node {node} is confirmed to be off");
            client
                .send(ApiCall::to(&CONFIRM_NODE_OFF, &[]).body(&RemovedNode { node }))
                .await?;
            printer.done(&done)
        }
        ClusterCommand::Transfer { node } => {
            let call = ApiCall::to(&TRANSFER_LEADERSHIP, &[]).body(&NodeChoice { node });
            client.send(call).await?;
            printer.done("leadership is handed over")
        }
        ClusterCommand::RenewCertificates { node } => {
            let choice = NodeChoice { node };
            let call = ApiCall::to(&RENEW_CERTIFICATES, &[]).body(&choice);
            client.send(call).await?;
            printer.done(&match choice.node {
                Some(node) => format!("node {node} has a new certificate"),
                None => "all nodes have new certificates".to_owned(),
            })
        }
        ClusterCommand::RotateKeys { force } => {
            let call = ApiCall::to(&ROTATE_KEYS, &[]).payload(Payload::Json(json!({}).to_string()));
            let call = requests::forced(call, force).patience(ca_rotation::RESEALING);
            printer.object(&client.json(call).await?)
        }
        ClusterCommand::RotateCa(flags) => ca_rotation::run(context, flags).await,
        ClusterCommand::CorrectTime => {
            let call = ApiCall::to(&CORRECT_TIME, &[]).body(&Nothing {});
            printer.object(&client.json(call).await?)
        }
        ClusterCommand::Resume => {
            client
                .send(ApiCall::to(&muster_types::power::RESUME_CLUSTER, &[]).body(&Nothing {}))
                .await?;
            printer.done("the cluster acts on machines; `muster cluster pending list` shows the work that still waits for you")
        }
        ClusterCommand::Pending(verb) => pending::run(context, verb).await,
        ClusterCommand::Drill(_) => Err(CliError::Usage("drills are run elsewhere".to_owned())),
        ClusterCommand::Drain {
            node, end: true, ..
        } => {
            let done = format!("node {node} takes work again");
            let choice = NodeChoice { node: Some(node) };
            client
                .send(ApiCall::to(&END_DRAIN, &[]).body(&choice))
                .await?;
            printer.done(&done)
        }
        ClusterCommand::Drain {
            node,
            wait,
            end: false,
        } => {
            let impact = node_removal::impact(context, &node).await?;
            let warnings = impact.map(|impact| impact.warnings).unwrap_or_default();
            requests::warn(&warnings);
            upgrade::drain(context, &node, wait).await?;
            let next = if warnings.is_empty() {
                "you can stop it now"
            } else {
                "read the warnings before you stop it"
            };
            printer.done(&format!("node {node} is drained; {next}"))
        }
        ClusterCommand::Upgrade(command) => upgrade::run(context, command).await,
        ClusterCommand::Finalize => upgrade::finalize(context).await,
    }
}

async fn status(context: &Context) -> Result<(), CliError> {
    let call = ApiCall::to(&GET_CLUSTER, &[]);
    let (status, json) = context.client.ask_with_json(call).await?;
    match context.printer.for_programs() {
        true => context.printer.object(&json)?,
        false => context.printer.text(&for_people(&status))?,
    }
    status.quorum.then_some(()).ok_or(CliError::NoQuorum)
}

async fn what_if(context: &Context, nodes: &[String]) -> Result<(), CliError> {
    let query = OutageQuery {
        nodes: Some(nodes.join(",")),
    };
    let call = ApiCall::to(&GET_OUTAGE, &[]).with(&query);
    let (outage, json) = context.client.ask_with_json(call).await?;
    if context.printer.for_programs() {
        context.printer.object(&json)?;
    } else if outage.survives {
        let answer = "the site would keep its quorum, its files and its networks\n";
        context.printer.text(answer)?;
    }
    outage.problem.map_or(Ok(()), |problem| {
        Err(CliError::Failed(format!(
            "without {}, {problem}",
            nodes.join(", ")
        )))
    })
}

fn holder_lines(status: &VirtualIp) -> String {
    let holders = match status.holders.is_empty() {
        true => "no node".to_owned(),
        false => status.holders.join(", "),
    };
    let other = status
        .other_host
        .iter()
        .map(|mac| format!("\n  the host with MAC {mac} has it, and is no node"));
    let unable = status
        .unable
        .iter()
        .map(|it| format!("\n  {} cannot hold it: {}", it.node, it.why));
    let problems: String = other.chain(unable).collect();
    format!(
        "\nvirtual IP {} is held by {holders}{problems}",
        status.address
    )
}

fn for_people(status: &ClusterAnswer) -> String {
    let mut nodes = status.nodes.iter().map(|node| &node.identity);
    let leader = nodes.find(|node| Some(node.id) == status.leader);
    let mut columns = vec![
        "id",
        "name",
        "address",
        "role",
        "live",
        "health",
        "draining",
        "revision",
        "lag",
        "last_contact_ms",
        "version",
        "fault",
    ];
    if !status.rooms.is_empty() {
        columns.push("room");
    }
    if status
        .nodes
        .iter()
        .any(|node| node.identity.witness.is_some())
    {
        columns.push("witness");
    }
    let minority = match &status.minority_since {
        Some(since) => format!(
            "\nminority mode since {since}: this node writes nothing; {}",
            status
                .minority_dhcp
                .as_deref()
                .unwrap_or("it grants no new leases")
        ),
        None => String::new(),
    };
    let addresses: String = status.virtual_ips.iter().map(holder_lines).collect();
    format!(
        "cluster {}  leader {}  revision {}  quorum {}{minority}{addresses}\n\n{}{}{}{}",
        status.cluster_id.as_deref().unwrap_or("none"),
        leader.map_or("none", |node| &node.name),
        status.revision,
        if status.quorum { "yes" } else { "no" },
        table(&status.nodes, &columns),
        health_lines(&status.nodes),
        room_lines(&status.rooms),
        latency_lines(status),
    )
}

fn room_lines(rooms: &[Room]) -> String {
    let rows = rooms.iter().map(|room| {
        let verdict = match &room.problem {
            None => "the site survives its loss, with all files".to_owned(),
            Some(problem) => format!("the site does NOT survive its loss: {problem}"),
        };
        vec![format!("room {}:", room.name), verdict]
    });
    paragraph(rows.collect())
}

/// The sync time and the round trips of each node, and then the warnings.
fn latency_lines(status: &ClusterAnswer) -> String {
    let rows = status.nodes.iter().filter_map(|node| {
        let round_trips = node.status.round_trips_ms.iter();
        let mut row = vec![
            format!("{}:", node.identity.name),
            format!("disk sync {} ms", node.status.sync_ms?),
        ];
        row.extend(round_trips.map(|(peer, millis)| format!("round trip to {peer} {millis} ms")));
        Some(row)
    });
    let warnings = status
        .warnings
        .iter()
        .map(|warning| vec![format!("warning: {warning}")]);
    paragraph(rows.collect()) + &paragraph(warnings.collect())
}

/// A line for each node that is not healthy. The table has the reason for a fault.
fn health_lines(nodes: &[ClusterNode]) -> String {
    let rows = nodes.iter().filter_map(|node| {
        let reason = node
            .status
            .health_reason
            .clone()
            .filter(|_| node.status.fault.is_none())?;
        Some(vec![format!("{}:", node.identity.name), reason])
    });
    paragraph(rows.collect())
}

/// Aligned rows after an empty line, or nothing.
fn paragraph(rows: Vec<Vec<String>>) -> String {
    let lines = aligned(rows);
    if lines.is_empty() {
        lines
    } else {
        format!("\n{lines}")
    }
}

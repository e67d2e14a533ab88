//! Puts acts into the audit record that change no row: reads of secrets, orders to nodes, and refusals. Changes need
//! nothing from here, because the state records them as it applies them.

mod refused;
mod tallies;

pub(crate) use tallies::network;

use std::net::IpAddr;
use std::time::Duration;

use axum::http::Method;
use muster_site::commit::{WRITE_WAIT, commit, proposal};
use muster_storage::journal::{Act, ActEnding, Origin, Proof};
use muster_storage::listing::some_of;
use muster_storage::{Actor, Command, Proposal};
use muster_types::{Code, Problem};
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;
use uuid::Uuid;

use crate::App;
use crate::access::Sender;
use tallies::{Budget, Tallies};

/// The actor of a request that names no user. No user can have this name.
pub const ANONYMOUS: &str = "(unknown)";

/// How often gathered acts are written, if any are due.
const LOOK: Duration = Duration::from_secs(1);

/// How long root waits for the record. It may have come to repair the cluster.
const ROOT_WAIT: Duration = Duration::from_secs(3);

/// How many params an entry of the audit record names.
const NAMED_MAX: usize = 32;

/// Acts that this node has seen, and that are not in the record yet.
#[derive(Default)]
pub struct Gathered {
    tallies: Mutex<Tallies>,
    /// The write that is on its way. It is sent again with the same id, so nothing is lost or counted twice.
    unconfirmed: tokio::sync::Mutex<Option<Proposal>>,
}

/// Commits an act before it is done. If that is not possible, only root on the socket may go on, and its act is
/// written later.
///
/// # Errors
/// Without a quorum, or when the credentials were revoked meanwhile.
pub async fn record(app: &App, act: Act) -> Result<(), Problem> {
    let cluster = &app.cluster;
    let act = tallies::bounded(act);
    let note = Proposal {
        actor: act.actor.clone(),
        origin: act.origin.clone().map(Box::new),
        ..proposal(cluster, Command::Note(vec![act.clone()]))
    };
    if act
        .origin
        .as_ref()
        .is_some_and(|it| it.proof == Proof::Socket)
    {
        if !cluster.has_quorum() || commit(cluster, note, ROOT_WAIT).await.is_err() {
            // If the node stops before it has a quorum, only this line remains.
            tracing::warn!(
                actor = act.actor.0,
                act = json!(act).to_string(),
                "root acts while the audit log cannot be written; this waits in memory"
            );
            gather(app, act);
        }
        return Ok(());
    }
    match commit(cluster, note, WRITE_WAIT).await {
        Err(problem) if problem.status.is_server_error() => Err(Problem::new(
            Code::Unavailable,
            "this must be in the audit log first, and this node cannot write to it now; try again, use \
             another node, or run the command as root on a node",
        )),
        written => written.map(drop),
    }
}

/// Writes an act soon, together with others like it. This is for failed sign-ons, and for what was done while there
/// was no quorum.
pub fn gather(app: &App, act: Act) {
    let budget = match act.outcome {
        ActEnding::Done => Budget::Done,
        ActEnding::Refused | ActEnding::Failed => Budget::Strangers,
    };
    count(app, budget, act);
}

/// Gathers that a client with the token of a machine was given secure params. A boot does not wait for the record.
pub fn given_to_machine(app: &App, machine: Uuid, address: IpAddr, names: &[String]) {
    let origin = Origin {
        proof: Proof::Token,
        node: app.cluster.node_name().to_owned(),
        address: Some(address.to_canonical()),
        ..Origin::default()
    };
    let act = app.cluster.read(|state| {
        let machine = state
            .machine_with_uuid(machine)
            .filter(|_| !names.is_empty())?;
        let actor = Actor(format!("machine:{}", machine.uuid));
        Some(Act {
            detail: format!("its files can have {}", listed(names)),
            labels: machine.labels.clone(),
            ..Act::new(actor, Some(origin), "read", "secret", &machine.name)
        })
    });
    if let Some(act) = act {
        count(app, Budget::Machines, act);
    }
}

/// The names of secrets, for the detail of an act.
pub(crate) fn listed(names: &[String]) -> String {
    some_of(names, NAMED_MAX)
}

/// Gathers a request of a known user that was refused or has failed.
pub fn refusal(app: &App, sender: &Sender, problem: &Problem, method: &Method, path: &str) {
    let act = app
        .cluster
        .read(|state| refused::act(state, sender, problem, method, path));
    count(app, Budget::Users, act);
}

fn count(app: &App, budget: Budget, act: Act) {
    let now = app.cluster.now();
    app.gathered.tallies.lock().add(budget, act, now);
}

/// Writes gathered acts as they become due. Never returns.
pub async fn run(app: &App) {
    loop {
        tokio::time::sleep(LOOK).await;
        write_due(app).await;
    }
}

/// Writes all gathered acts now, if there is a quorum.
pub async fn flush(app: &App) {
    app.gathered.tallies.lock().make_all_due();
    write_due(app).await;
}

async fn write_due(app: &App) {
    let App {
        cluster, gathered, ..
    } = app;
    let mut unconfirmed = gathered.unconfirmed.lock().await;
    let next = || {
        let now = cluster.now();
        let acts = gathered
            .tallies
            .lock()
            .take_due(Instant::now(), now, &cluster.actor());
        (!acts.is_empty()).then(|| proposal(cluster, Command::Note(acts)))
    };
    while cluster.has_quorum() {
        *unconfirmed = unconfirmed.take().or_else(next);
        let Some(note) = unconfirmed.clone() else {
            return;
        };
        match commit(cluster, note, WRITE_WAIT).await {
            Ok(_) => *unconfirmed = None,
            // The cluster no longer knows whether it has this write. Twice is better than never.
            Err(problem) if problem.code == Code::Forgotten => {
                *unconfirmed = unconfirmed.take().map(|it| proposal(cluster, it.command));
                return;
            }
            Err(problem) => {
                return tracing::debug!(error = %problem, "cannot write to the audit log yet");
            }
        }
    }
}
